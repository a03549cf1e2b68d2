apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - cluster/fleet.yaml
  - cluster/operator.yaml
  - cluster/bank.yaml
