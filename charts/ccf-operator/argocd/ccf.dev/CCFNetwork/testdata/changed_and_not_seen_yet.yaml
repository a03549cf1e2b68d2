apiVersion: ccf.dev/v1alpha1
kind: CCFNetwork
metadata:
  name: bank
  namespace: default
  generation: 2
spec:
  image: ccf:7
  nodes: 3
status:
  observedGeneration: 1
  phase: Running
  reason: Running
  message: the service is open; bank-0f1e2-0 leads
  conditions:
  - type: Ready
    status: 'True'
    reason: Running
    message: 3 of 3 nodes serve clients
    lastTransitionTime: '2026-01-01T00:00:09.000Z'
    observedGeneration: 1
  - type: Reconciling
    status: 'False'
    reason: None
    message: ''
    lastTransitionTime: '2026-01-01T00:00:09.000Z'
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
