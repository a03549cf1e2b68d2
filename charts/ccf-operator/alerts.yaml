# Alerts about CCF networks and the operator; docs/how-to/monitor.md has a section of the same name for each.
groups:
  - name: ccf-networks
    rules:
      - alert: CCFQuorumSuspected
        expr: ccf_network_quorum{verdict="Suspected"} == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: No quorum of network {{ $labels.namespace }}/{{ $labels.network }} is seen, and nothing proves that it is lost.
          runbook_url: docs/how-to/monitor.md#ccfquorumsuspected
      - alert: CCFQuorumLost
        expr: ccf_network_quorum{verdict="Lost"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Network {{ $labels.namespace }}/{{ $labels.network }} has lost its majority for good, and does not serve.
          runbook_url: docs/how-to/monitor.md#ccfquorumlost
      - alert: CCFNetworkBlocked
        expr: ccf_network_phase{phase="Blocked"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Network {{ $labels.namespace }}/{{ $labels.network }} does not go on before somebody decides.
          runbook_url: docs/how-to/monitor.md#ccfnetworkblocked
      - alert: CCFMembersAwaited
        expr: ccf_network_required_action{actor="Members"} == 1
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: Network {{ $labels.namespace }}/{{ $labels.network }} has waited for its members for an hour.
          runbook_url: docs/how-to/monitor.md#ccfmembersawaited
      - alert: CCFNoLossTolerated
        expr: ccf_network_tolerated_volume_losses <= 0 and on (namespace, network) ccf_network_nodes_wanted > 2
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: If network {{ $labels.namespace }}/{{ $labels.network }} loses one more machine with its volume, a recovery may lose data.
          runbook_url: docs/how-to/monitor.md#ccfnolosstolerated
      - alert: CCFCertificatesExpiring
        expr: ccf_network_condition{condition="CertificatesExpiring", status="true"} == 1
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: Certificates of network {{ $labels.namespace }}/{{ $labels.network }} run out soon, or have run out.
          runbook_url: docs/how-to/monitor.md#ccfcertificatesexpiring
      - alert: CCFVolumeFilling
        expr: ccf_network_condition{condition="VolumeFilling", status="true"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Less than a fifth is free of a volume of network {{ $labels.namespace }}/{{ $labels.network }}. Its node ends when it is full.
          runbook_url: docs/how-to/monitor.md#ccfvolumefilling
      - alert: CCFLedgerDamaged
        expr: ccf_network_condition{condition="LedgersIntact", status="false"} == 1
        labels: {severity: warning}
        annotations:
          summary: A volume of network {{ $labels.namespace }}/{{ $labels.network }} holds a damaged ledger.
          runbook_url: docs/how-to/monitor.md#ccfledgerdamaged
  - name: ccf-operator
    rules:
      - alert: CCFOperatorAbsent
        expr: >-
          absent(ccf_operator_leader == 1)
          or count(count by (shard) (ccf_operator_leader == 1)) < max(ccf_operator_shards)
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: No CCF operator is seen that looks after networks. A network that loses its majority now is not recovered.
          runbook_url: docs/how-to/monitor.md#ccfoperatorabsent
      - alert: CCFReconcileErrors
        expr: sum by (namespace, pod) (rate(ccf_operator_reconcile_total{result="error"}[5m])) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The CCF operator has failed for ten minutes to look after some network.
          runbook_url: docs/how-to/monitor.md#ccfreconcileerrors
