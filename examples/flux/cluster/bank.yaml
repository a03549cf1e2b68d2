apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata:
  name: bank
  namespace: flux-system
spec:
  dependsOn:
    - name: ccf-operator
  sourceRef: {kind: GitRepository, name: fleet}
  path: ./networks/bank
  prune: true
  deletionPolicy: Orphan # Removing or renaming this object does not delete the network or its backup schedule.
  wait: true
  # Flux applies no commit while it waits for an unhealthy network, so keep this short. A timeout undoes nothing.
  timeout: 1m
  interval: 10m
  retryInterval: 1m
