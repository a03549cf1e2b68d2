tests:
- healthStatus:
    status: Progressing
    message: The operator has not reconciled this network yet.
  inputPath: testdata/unseen.yaml
- healthStatus:
    status: Healthy
    message: 'Running: 3 of 3 nodes serve clients'
  inputPath: testdata/running.yaml
- healthStatus:
    status: Progressing
    message: The operator has not reconciled the latest change yet.
  inputPath: testdata/changed_and_not_seen_yet.yaml
- healthStatus:
    status: Progressing
    message: 'Fencing: attempt 1: making sure that nothing writes to bank-ledger-0f1e2-2'
  inputPath: testdata/recovering.yaml
- healthStatus:
    status: Suspended
    message: 'RecoveryShares: recovery members: kubectl ccf submit-share bank -n default (submit recovery shares at bank-0f1e2-3.bank-nodes.default),
      again if the primary has changed since'
  inputPath: testdata/shares_awaited.yaml
- healthStatus:
    status: Degraded
    message: 'ApprovalRequired: attempt 1: ready to recover 2.1204 from bank-ledger-0f1e2-0; the last committed configuration
      has 3 nodes: only the whole ledgers of 2 of them show that nothing committed is missing, 1 could be recovered; bank-ledger-0f1e2-1,
      bank-ledger-0f1e2-2: its claim is not there; bring back a volume or a machine that is missing, or mend what has ended
      the candidates: the operator checks again by itself, and nothing is lost by waiting. To recover without what may be missing:
      echo ''{"apiVersion": "ccf.dev/v1alpha1", "kind": "CCFRecoveryDecision", "metadata": {"generateName": "bank-approve-"},
      "spec": {"network": "bank", "token": "1-933263d1-efb88bc4", "action": "Approve"}}'' | kubectl -n default create -f -'
  inputPath: testdata/approval_required.yaml
- healthStatus:
    status: Progressing
    message: 'Deleted: ending the nodes; the volumes stay'
  inputPath: testdata/deleting.yaml
