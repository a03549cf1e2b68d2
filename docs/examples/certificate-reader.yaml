# Lets a client's pod read the service certificate of the network `bank`, and nothing else.
# Apply it in the network's namespace, and set `serviceAccountName: bank-certificate-reader` in the pod.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: bank-certificate-reader
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: bank-certificate-reader
rules:
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [bank-service-identity]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: bank-certificate-reader
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: bank-certificate-reader
subjects:
  - kind: ServiceAccount
    name: bank-certificate-reader
