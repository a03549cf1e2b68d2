# A patch for the Flux Kustomization that applies a CCFNetwork. With it, a network that serves clients counts as healthy
# while it waits for a routine vote, so that it does not delay later commits. The other kinds need no expressions.
# Flux compares status.observedGeneration with metadata.generation before it evaluates them.
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata:
  name: bank
  namespace: flux-system
spec:
  healthCheckExprs:
    - apiVersion: ccf.dev/v1alpha1
      kind: CCFNetwork
      inProgress: has(metadata.deletionTimestamp) || !has(status.conditions)
      failed: status.conditions.exists(c, c.type == 'Stalled' && c.status == 'True')
      current: >-
        (status.conditions.exists(c, c.type == 'Ready' && c.status == 'True') &&
        !status.conditions.exists(c, c.type == 'Reconciling' && c.status == 'True')) ||
        (status.phase in ['Running', 'Degraded'] &&
        status.conditions.exists(c, c.type == 'QuorumHealthy' && c.status == 'True') &&
        status.conditions.exists(c, c.type == 'GovernanceRequired' && c.status == 'True'))
