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
  observedGeneration: 1
  phase: Recovering
  reason: Fencing
  message: 'attempt 1: making sure that nothing writes to bank-ledger-0f1e2-2'
  conditions:
  - type: Ready
    status: 'False'
    reason: Fencing
    message: 'attempt 1: making sure that nothing writes to bank-ledger-0f1e2-2'
    lastTransitionTime: '2026-01-01T00:00:17.000Z'
    observedGeneration: 1
  - type: Reconciling
    status: 'True'
    reason: Fencing
    message: 'attempt 1: making sure that nothing writes to bank-ledger-0f1e2-2'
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
