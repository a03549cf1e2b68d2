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
  phase: AwaitingMembers
  reason: RecoveryShares
  message: the members have accepted the recovered service; recovery shares are needed to decrypt its ledger
  conditions:
  - type: Ready
    status: 'False'
    reason: RecoveryShares
    message: the members have accepted the recovered service; recovery shares are needed to decrypt its ledger
    lastTransitionTime: '2026-01-01T00:00:17.000Z'
    observedGeneration: 1
  - type: Reconciling
    status: 'True'
    reason: RecoveryShares
    message: 'the members have accepted the recovered service; recovery shares are needed to decrypt its ledger; recovery
      members: kubectl ccf submit-share bank -n default (submit recovery shares at bank-0f1e2-3.bank-nodes.default), again
      if the primary has changed since'
    lastTransitionTime: '2026-01-01T00:00:17.000Z'
    observedGeneration: 1
  - type: Stalled
    status: 'False'
    reason: None
    message: ''
    lastTransitionTime: '2026-01-01T00:00:00.000Z'
    observedGeneration: 1
  - type: GovernanceRequired
    status: 'True'
    reason: RecoveryShares
    message: 'recovery members: kubectl ccf submit-share bank -n default (submit recovery shares at bank-0f1e2-3.bank-nodes.default),
      again if the primary has changed since'
    lastTransitionTime: '2026-01-01T00:00:18.500Z'
    observedGeneration: 1
