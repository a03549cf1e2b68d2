apiVersion: ccf.dev/v1alpha1
kind: CCFNetwork
metadata:
  name: bank
  namespace: default
  generation: 1
  deletionTimestamp: '2026-01-01T00:00:00Z'
spec:
  image: ccf:7
  nodes: 3
status:
  observedGeneration: 1
  phase: Deleting
  reason: Deleted
  message: ending the nodes; the volumes stay
  conditions:
  - type: Ready
    status: 'False'
    reason: Deleted
    message: ending the nodes; the volumes stay
    lastTransitionTime: '2026-01-01T00:00:17.000Z'
    observedGeneration: 1
  - type: Reconciling
    status: 'True'
    reason: Deleted
    message: ending the nodes; the volumes stay
    lastTransitionTime: '2026-01-01T00:00:17.000Z'
    observedGeneration: 1
  - type: Stalled
    status: 'False'
    reason: None
    message: ''
    lastTransitionTime: '2026-01-01T00:00:00.000Z'
    observedGeneration: 1
  - type: GovernanceRequired
    status: 'False'
    reason: None
    message: ''
    lastTransitionTime: '2026-01-01T00:00:07.000Z'
    observedGeneration: 1
