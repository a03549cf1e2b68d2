deletionProtection: {crd: true}
image:
  repository: registry.example/ccf-operator
