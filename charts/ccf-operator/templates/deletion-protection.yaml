{{- if include "ccf-operator.installsDeletionPolicies" . }}
{{- $name := printf "%s-%s" .Release.Namespace (include "ccf-operator.fullname" .) }}
{{- $labels := include "ccf-operator.labels" . }}
{{- /* The policies for networks and namespaces outlive the release. Otherwise, one commit could prune them together with
       what they protect. They affect only networks that set spec.deletionProtection. */}}
{{- $keep := include "ccf-operator.keepAnnotations" . }}
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $name }}-protect-networks
  labels: {{- $labels | nindent 4 }}
  annotations: {{- $keep | nindent 4 }}
spec:
  failurePolicy: Fail
  matchConstraints: {{- include "ccf-operator.matchRequests" (list "ccf.dev" "ccfnetworks" "CREATE, UPDATE, DELETE") | nindent 4 }}
  matchConditions:
    - name: deletion-or-dry-run
      expression: request.operation == 'DELETE' || request.dryRun
  validations:
    # The operator may not delete networks, so it uses this dry run to find out whether the policy is in effect.
    - expression: >-
        request.operation == 'DELETE' || !object.metadata.?annotations[?'ccf.dev/probe-deletion-protection'].hasValue()
      reason: Forbidden
      message: This dry run confirms that the cluster enforces spec.deletionProtection.
    - expression: request.operation != 'DELETE' || !oldObject.spec.?deletionProtection.orValue(false)
      reason: Forbidden
      messageExpression: {{ include "ccf-operator.deletionRefusal" "oldObject" | quote }}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ $name }}-protect-networks
  labels: {{- $labels | nindent 4 }}
  annotations: {{- $keep | nindent 4 }}
spec:
  policyName: {{ $name }}-protect-networks
  validationActions: [Deny]
---
# Deleting a namespace deletes its pods and PVCs, even if the network remains. The API server evaluates this policy once
# for each CCFNetwork in the namespace.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $name }}-protect-namespaces
  labels: {{- $labels | nindent 4 }}
  annotations: {{- $keep | nindent 4 }}
spec:
  # With Fail, no namespace in the cluster could be deleted while the CRD is missing.
  failurePolicy: Ignore
  paramKind: {apiVersion: ccf.dev/v1alpha1, kind: CCFNetwork}
  matchConstraints: {{- include "ccf-operator.matchRequests" (list "" "namespaces" "DELETE") | nindent 4 }}
  validations:
    - expression: "!has(params.spec.deletionProtection) || !params.spec.deletionProtection"
      reason: Forbidden
      {{- $consequence := "'Deleting this namespace would delete the PVCs that hold a ledger. '" }}
      messageExpression: {{ printf "%s + %s" $consequence (include "ccf-operator.deletionRefusal" "params") | quote }}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ $name }}-protect-namespaces
  labels: {{- $labels | nindent 4 }}
  annotations: {{- $keep | nindent 4 }}
spec:
  policyName: {{ $name }}-protect-namespaces
  paramRef: {selector: {}, parameterNotFoundAction: Allow}
  validationActions: [Deny]
{{- if dig "crd" false (default dict .Values.deletionProtection) }}
---
# Kubernetes deletes the objects of a deleted CRD without admission. A policy cannot look for protected networks in all
# namespaces, so this one always requires a confirmation. It is uninstalled with the operator.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $name }}-protect-crd
  labels: {{- $labels | nindent 4 }}
spec:
  failurePolicy: Fail
  matchConstraints: {{- include "ccf-operator.matchRequests" (list "apiextensions.k8s.io" "customresourcedefinitions" "DELETE") | nindent 4 }}
  # resourceNames would not match a request that deletes a collection.
  matchConditions:
    - name: ccfnetworks
      expression: oldObject.metadata.name == 'ccfnetworks.ccf.dev'
  validations:
    - expression: oldObject.metadata.?annotations[?'ccf.dev/allow-deletion'].orValue('') == 'true'
      reason: Forbidden
      message: >-
        Deleting this CRD stops every CCFNetwork, including those that set spec.deletionProtection. To allow it, run:
        kubectl annotate crd ccfnetworks.ccf.dev ccf.dev/allow-deletion=true
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ $name }}-protect-crd
  labels: {{- $labels | nindent 4 }}
spec:
  policyName: {{ $name }}-protect-crd
  validationActions: [Deny]
{{- end }}
{{- end }}
