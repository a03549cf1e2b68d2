apiVersion: source.toolkit.fluxcd.io/v1
kind: GitRepository
metadata:
  name: fleet
  namespace: flux-system
spec:
  url: https://git.example/fleet.git # A private repository also needs secretRef.
  ref: {branch: main}
  interval: 1m
---
# Applies later changes to the files in this directory.
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata:
  name: fleet
  namespace: flux-system
spec:
  sourceRef: {kind: GitRepository, name: fleet}
  path: ./
  prune: true
  interval: 10m
