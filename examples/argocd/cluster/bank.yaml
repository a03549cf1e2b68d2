# This Application has no finalizer, so removing it does not delete the network or its backup schedule.
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata:
  name: bank
  namespace: argocd
spec:
  project: default
  source:
    repoURL: https://git.example/fleet.git
    targetRevision: main
    path: networks/bank
  destination:
    server: https://kubernetes.default.svc
    namespace: bank
  syncPolicy:
    automated: {prune: true, selfHeal: true}
    # The first sync fails until the operator's CRDs exist, and then a retry succeeds. Do not put a sync wave or a
    # PostSync hook after the network: Argo CD would apply no commit until the members have opened or recovered it.
    retry:
      limit: 30
      backoff: {maxDuration: 1m}
      refresh: true # Retry with the newest commit, so that a failed sync does not delay its own fix.
