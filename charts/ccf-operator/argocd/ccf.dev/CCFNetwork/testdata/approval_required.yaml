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
  phase: Blocked
  reason: ApprovalRequired
  message: 'attempt 1: ready to recover 2.1204 from bank-ledger-0f1e2-0; the last committed configuration has 3 nodes: only
    the whole ledgers of 2 of them show that nothing committed is missing, 1 could be recovered; bank-ledger-0f1e2-1, bank-ledger-0f1e2-2:
    its claim is not there'
  conditions:
  - type: Ready
    status: 'False'
    reason: ApprovalRequired
    message: 'attempt 1: ready to recover 2.1204 from bank-ledger-0f1e2-0; the last committed configuration has 3 nodes: only
      the whole ledgers of 2 of them show that nothing committed is missing, 1 could be recovered; bank-ledger-0f1e2-1, bank-ledger-0f1e2-2:
      its claim is not there'
    lastTransitionTime: '2026-01-01T00:00:17.000Z'
    observedGeneration: 1
  - type: Reconciling
    status: 'False'
    reason: None
    message: ''
    lastTransitionTime: '2026-01-01T00:00:17.500Z'
    observedGeneration: 1
  - type: Stalled
    status: 'True'
    reason: ApprovalRequired
    message: 'attempt 1: ready to recover 2.1204 from bank-ledger-0f1e2-0; the last committed configuration has 3 nodes: only
      the whole ledgers of 2 of them show that nothing committed is missing, 1 could be recovered; bank-ledger-0f1e2-1, bank-ledger-0f1e2-2:
      its claim is not there; bring back a volume or a machine that is missing, or mend what has ended the candidates: the
      operator checks again by itself, and nothing is lost by waiting. To recover without what may be missing: echo ''{"apiVersion":
      "ccf.dev/v1alpha1", "kind": "CCFRecoveryDecision", "metadata": {"generateName": "bank-approve-"}, "spec": {"network":
      "bank", "token": "1-933263d1-efb88bc4", "action": "Approve"}}'' | kubectl -n default create -f -'
    lastTransitionTime: '2026-01-01T00:00:17.500Z'
    observedGeneration: 1
  - type: GovernanceRequired
    status: 'False'
    reason: None
    message: ''
    lastTransitionTime: '2026-01-01T00:00:07.000Z'
    observedGeneration: 1
