apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata:
  name: ccf-operator
  namespace: flux-system
spec:
  sourceRef: {kind: GitRepository, name: fleet}
  path: ./operator
  prune: true
  deletionPolicy: Orphan # Removing or renaming this object does not uninstall the operator.
  wait: true
  timeout: 5m
  interval: 10m
  retryInterval: 1m
