# This Application has no finalizer, so removing it does not uninstall the operator.
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata:
  name: ccf-operator
  namespace: argocd
spec:
  project: default
  source:
    repoURL: https://git.example/fleet.git
    targetRevision: main
    path: charts/ccf-operator
    helm:
      releaseName: ccf-operator
      valueFiles: [/operator/values.yaml]
  destination:
    server: https://kubernetes.default.svc
    namespace: ccf-operator
  syncPolicy:
    automated: {prune: true, selfHeal: true}
    syncOptions: [CreateNamespace=true, ServerSideApply=true]
    retry:
      limit: 30
      backoff: {maxDuration: 1m}
      refresh: true # Retry with the newest commit, so that a failed sync does not delay its own fix.
