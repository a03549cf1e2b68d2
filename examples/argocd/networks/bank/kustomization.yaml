apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: bank
resources:
  - namespace.yaml
  - base # written by `kubectl ccf init`
  - backup-schedule.yaml
patches:
  - path: restore.yaml
    target: {kind: CCFNetwork}
