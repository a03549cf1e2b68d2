apiVersion: ccf.dev/v1alpha1
kind: CCFNetwork
metadata:
  name: bank
  namespace: default
  generation: 1
spec:
  image: ccf:7
  nodes: 3
status:
  observedGeneration: -1
