# Alerts for CCF networks and the operator. Each alert links to its page in docs/runbooks.
# The networks of `kubectl ccf drill` fail on purpose, so only CCFDrillLeftBehind selects them.
#
# An alert about a network or a backup survives a change of the operator's pod, and a gap of two minutes in the metrics:
# - It drops the labels pod and instance before it looks back, so the new pod's value replaces the old pod's value.
# - It compares after it looks back, so it resolves when the value changes. `or 0 * ...` gives a value to a healthy
#   network that has no series for the cause.
# - If it waits for only a minute, the gap alone could complete the wait. It therefore bridges a gap only if two
#   scrapes more than 20 seconds apart showed the cause (`[10s]` and `offset 30s`). A short recovery stays quiet.
groups:
  - name: ccf-networks
    rules:
      - alert: CCFQuorumSuspected
        expr: >-
          (min without (pod, instance) (ccf_network_quorum{verdict="Suspected", network!~"ccf-drill-[0-9a-f]{8}"})
          or last_over_time(min without (pod, instance) (last_over_time(ccf_network_quorum{verdict="Suspected", network!~"ccf-drill-[0-9a-f]{8}"}[10s])
          * ccf_network_quorum{verdict="Suspected"} offset 30s)[150s:10s])) == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: The operator sees no quorum in network {{ $labels.namespace }}/{{ $labels.network }}. It cannot prove that the quorum is lost, so it has not started a recovery.
          runbook_url: docs/runbooks/quorum-suspected.md
      - alert: CCFQuorumLost
        expr: >-
          (min without (pod, instance) (ccf_network_quorum{verdict="Lost", network!~"ccf-drill-[0-9a-f]{8}"})
          or last_over_time(min without (pod, instance) (last_over_time(ccf_network_quorum{verdict="Lost", network!~"ccf-drill-[0-9a-f]{8}"}[10s])
          * ccf_network_quorum{verdict="Lost"} offset 30s)[150s:10s])) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Network {{ $labels.namespace }}/{{ $labels.network }} has permanently lost its quorum and is not serving clients.
          runbook_url: docs/runbooks/recovery-in-progress.md
      - alert: CCFNetworkBlocked
        expr: >-
          (min without (pod, instance) (ccf_network_phase{phase="Blocked", network!~"ccf-drill-[0-9a-f]{8}"})
          or last_over_time(min without (pod, instance) (last_over_time(ccf_network_phase{phase="Blocked", network!~"ccf-drill-[0-9a-f]{8}"}[10s])
          * ccf_network_phase{phase="Blocked"} offset 30s)[150s:10s])) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Network {{ $labels.namespace }}/{{ $labels.network }} is blocked until an administrator acts. See its status.nextStep.
          runbook_url: docs/runbooks/network-blocked.md
      - alert: CCFMembersAwaited
        expr: last_over_time(min without (pod, instance) (ccf_network_required_action{actor="Members", network!~"ccf-drill-[0-9a-f]{8}"})[150s:10s]) == 1
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: Network {{ $labels.namespace }}/{{ $labels.network }} has been waiting for its members to act for more than an hour.
          runbook_url: docs/runbooks/awaiting-members.md
      - alert: CCFOperatorMemberUnusable
        expr: last_over_time(min without (pod, instance) (ccf_network_condition{condition="OperatorMemberUsable", status="false", network!~"ccf-drill-[0-9a-f]{8}"})[150s:10s]) == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The operator cannot act as its member in network {{ $labels.namespace }}/{{ $labels.network }}, so a failed node is replaced only after votes. See its OperatorMemberUsable condition.
          runbook_url: docs/runbooks/operator-member-unusable.md
      - alert: CCFNoLossTolerated
        expr: >-
          last_over_time(max without (pod, instance) (ccf_network_tolerated_volume_losses{network!~"ccf-drill-[0-9a-f]{8}"})[150s:10s]) <= 0
          and on (namespace, network) last_over_time(min without (pod, instance) (ccf_network_nodes_wanted)[150s:10s]) > 2
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: If network {{ $labels.namespace }}/{{ $labels.network }} loses one more Kubernetes node together with its volume, a recovery may lose data.
          runbook_url: docs/runbooks/volumes-at-risk.md
      - alert: CCFNetworkUnrecoverable
        # This covers every reason that has no other alert. A network that has never opened has nothing to recover.
        # The result omits the reason, so that a change of the reason does not notify again.
        expr: >-
          (count by (namespace, network) (ccf_network_unrecoverable{reason!="NotOpenYet", reason!="LedgersDamaged",
          reason!~"VolumesMissing|ClaimsReplaced|VolumesTerminating|MachinesTerminating|LedgersIncomplete|LedgerNotOnVolume|LedgerUnchecked", network!~"ccf-drill-[0-9a-f]{8}"})
          unless on (namespace, network) ccf_network_phase{phase="Blocked"} == 1
          or 0 * count by (namespace, network) (ccf_network_nodes_wanted)
          or last_over_time((count by (namespace, network) (last_over_time(ccf_network_unrecoverable{reason!="NotOpenYet", reason!="LedgersDamaged",
          reason!~"VolumesMissing|ClaimsReplaced|VolumesTerminating|MachinesTerminating|LedgersIncomplete|LedgerNotOnVolume|LedgerUnchecked", network!~"ccf-drill-[0-9a-f]{8}"}[10s])
          and on (namespace, network) ccf_network_unrecoverable{reason!="NotOpenYet", reason!="LedgersDamaged",
          reason!~"VolumesMissing|ClaimsReplaced|VolumesTerminating|MachinesTerminating|LedgersIncomplete|LedgerNotOnVolume|LedgerUnchecked"} offset 30s)
          unless on (namespace, network) ccf_network_phase{phase="Blocked"} == 1
          or 0 * count by (namespace, network) (last_over_time(ccf_network_nodes_wanted[10s])))[150s:10s])) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Network {{ $labels.namespace }}/{{ $labels.network }} could not recover from a quorum loss, or its PVCs are being deleted. See its Recoverable condition.
          runbook_url: docs/runbooks/volumes-at-risk.md
      - alert: CCFRecoveryAtRisk
        # Routine node replacements cause some of these reasons. CCFNetworkBlocked and CCFNoLossTolerated take precedence.
        expr: >-
          last_over_time((
          count by (namespace, network) (ccf_network_unrecoverable{reason=~"VolumesMissing|ClaimsReplaced|VolumesTerminating|MachinesTerminating|LedgersIncomplete|LedgerNotOnVolume|LedgerUnchecked", network!~"ccf-drill-[0-9a-f]{8}"})
          unless on (namespace, network) ccf_network_phase{phase="Blocked"} == 1
          unless on (namespace, network)
          (ccf_network_tolerated_volume_losses <= 0 and on (namespace, network) ccf_network_nodes_wanted > 2)
          or 0 * count by (namespace, network) (ccf_network_nodes_wanted)
          )[150s:10s]) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: A recovery of network {{ $labels.namespace }}/{{ $labels.network }} could not rely on all of its volumes. See its Recoverable condition.
          runbook_url: docs/runbooks/volumes-at-risk.md
      - alert: CCFPlacementAtRisk
        # The second metric is 0 if the cluster allows nothing better and the spec does not require it.
        expr: >-
          last_over_time((
          count by (namespace, network) (ccf_network_survives_loss{network!~"ccf-drill-[0-9a-f]{8}"} == 0
          and on (namespace, network, domain) ccf_network_survival_expected == 1)
          or 0 * count by (namespace, network) (ccf_network_nodes_wanted)
          )[150s:10s]) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: Network {{ $labels.namespace }}/{{ $labels.network }} loses its quorum if one Kubernetes node or one zone fails. See its FailureTolerant condition.
          runbook_url: docs/runbooks/placement-at-risk.md
      - alert: CCFPodsUnprotected
        expr: last_over_time(min without (pod, instance) (ccf_network_condition{condition="EvictionProtected", status="false", network!~"ccf-drill-[0-9a-f]{8}"})[150s:10s]) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Network {{ $labels.namespace }}/{{ $labels.network }} has a serving pod that no PodDisruptionBudget protects. See its EvictionProtected condition.
          runbook_url: docs/runbooks/pods-unprotected.md
      - alert: CCFJoinPortOpen
        expr: last_over_time(min without (pod, instance) (ccf_network_join_protection{reason="PolicyNotEnforced", network!~"ccf-drill-[0-9a-f]{8}"})[150s:10s]) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The NetworkPolicy of network {{ $labels.namespace }}/{{ $labels.network }} is not enforced, so a recovery would wait for an administrator. See its JoinProtected condition.
          runbook_url: docs/runbooks/protection-missing.md
      - alert: CCFPrivateDataExposed
        expr: last_over_time(min without (pod, instance) (ccf_network_join_protection{reason="PrivateDataExposed", network!~"ccf-drill-[0-9a-f]{8}"})[150s:10s]) == 1
        labels: {severity: critical}
        annotations:
          summary: Network {{ $labels.namespace }}/{{ $labels.network }} opened while it trusted a foreign node, which can read its private data.
          runbook_url: docs/runbooks/foreign-node.md
      - alert: CCFServiceUnavailable
        expr: last_over_time(min without (pod, instance) (ccf_network_condition{condition="ServicesReady", status="false", network!~"ccf-drill-[0-9a-f]{8}"})[150s:10s]) == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: A Service of network {{ $labels.namespace }}/{{ $labels.network }} is missing or unusable, so clients or members may fail to connect. See its ServicesReady condition.
          runbook_url: docs/runbooks/service-unavailable.md
      - alert: CCFCertificatesExpiring
        expr: last_over_time(min without (pod, instance) (ccf_network_condition{condition="CertificatesExpiring", status="true", network!~"ccf-drill-[0-9a-f]{8}"})[150s:10s]) == 1
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: Certificates of network {{ $labels.namespace }}/{{ $labels.network }} expire soon or are not valid.
          runbook_url: docs/runbooks/certificates-expiring.md
      - alert: CCFSavedCertificateExpiring
        expr: last_over_time(max without (pod, instance) (ccf_network_certificate_expiry_timestamp_seconds{of="replaced", network!~"ccf-drill-[0-9a-f]{8}"})[150s:10s]) < time() + 30 * 86400
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: The service certificate of network {{ $labels.namespace }}/{{ $labels.network }} was renewed. Clients that saved the old one stop working within 30 days.
          runbook_url: docs/runbooks/certificates-expiring.md
      - alert: CCFVolumeFilling
        expr: last_over_time(min without (pod, instance) (ccf_network_condition{condition="VolumeFilling", status="true", network!~"ccf-drill-[0-9a-f]{8}"})[150s:10s]) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A volume of network {{ $labels.namespace }}/{{ $labels.network }} has less than 20% free space, or a new volume would. A CCF node exits when its volume is full.
          runbook_url: docs/runbooks/volume-filling.md
      - alert: CCFVolumeNotMeasured
        # A failed scrub is retried after an hour, so a single failure stays quiet.
        expr: last_over_time(max without (pod, instance) (ccf_network_unmeasured_volumes{network!~"ccf-drill-[0-9a-f]{8}"})[150s:10s]) > 0
        for: 2h
        labels: {severity: warning}
        annotations:
          summary: The operator cannot measure the free space or verify the ledger on a volume of network {{ $labels.namespace }}/{{ $labels.network }}. See its VolumeFilling condition.
          runbook_url: docs/runbooks/volume-filling.md
      - alert: CCFLedgerDamaged
        expr: last_over_time(min without (pod, instance) (ccf_network_condition{condition="LedgersIntact", status="false", network!~"ccf-drill-[0-9a-f]{8}"})[150s:10s]) == 1
        labels: {severity: warning}
        annotations:
          summary: A volume of network {{ $labels.namespace }}/{{ $labels.network }} holds a damaged ledger.
          runbook_url: docs/runbooks/ledger-damaged.md
      - alert: CCFLedgerNotSynced
        expr: >-
          (min without (pod, instance) (ccf_network_durability{reason=~"SyncFailing|Unsupported", network!~"ccf-drill-[0-9a-f]{8}"})
          or last_over_time(min without (pod, instance) (last_over_time(ccf_network_durability{reason=~"SyncFailing|Unsupported", network!~"ccf-drill-[0-9a-f]{8}"}[10s])
          * ccf_network_durability{reason=~"SyncFailing|Unsupported"} offset 30s)[150s:10s])) == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: A node of network {{ $labels.namespace }}/{{ $labels.network }} does not sync its ledger as the spec requests.
          runbook_url: docs/runbooks/ledger-not-synced.md
      - alert: CCFDiskSlow
        expr: last_over_time(min without (pod, instance) (ccf_network_durability{reason="SlowDisk", network!~"ccf-drill-[0-9a-f]{8}"})[150s:10s]) == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Synchronous writes of network {{ $labels.namespace }}/{{ $labels.network }} are slow enough to cause elections.
          runbook_url: docs/runbooks/ledger-not-synced.md
      - alert: CCFSingleNode
        expr: last_over_time(min without (pod, instance) (ccf_network_durability{reason="SingleNode", network!~"ccf-drill-[0-9a-f]{8}"})[150s:10s]) == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Network {{ $labels.namespace }}/{{ $labels.network }} has a single node, so it can lose committed transactions.
          runbook_url: docs/runbooks/ledger-not-synced.md
      - alert: CCFDrillLeftBehind
        # Unlike `for: 1d`, the offset does not start again when the operator restarts.
        expr: >-
          count by (namespace, network) (last_over_time(ccf_network_nodes_wanted{network=~"ccf-drill-[0-9a-f]{8}"}[150s]))
          and on (namespace, network) count_over_time(ccf_network_nodes_wanted[1h] offset 1d)
        labels: {severity: warning}
        annotations:
          summary: "Network {{ $labels.namespace }}/{{ $labels.network }} of a drill has existed for a day. To delete it, run: kubectl ccf drill --clean-up -n {{ $labels.namespace }}"
          runbook_url: docs/runbooks/drill-left-behind.md
  # Only a network that should serve clients has ccf_network_outage, so these rules use it to exclude the others.
  - name: ccf-availability
    rules:
      - alert: CCFNetworkDown
        # The network is down now, was down five minutes ago, and was down for most of the time in between. Unlike
        # `for: 5m`, this does not start again after a gap in the metrics, or if a recovered service soon fails again.
        expr: >-
          max_over_time((
          max by (namespace, network) (ccf_network_outage{network!~"ccf-drill-[0-9a-f]{8}"}) == 1
          and last_over_time((max by (namespace, network) (ccf_network_outage))[15m:15s] offset 5m) == 1
          and avg_over_time((max by (namespace, network) (ccf_network_outage))[5m:15s]) > 0.7
          )[2m:15s])
        labels: {severity: critical}
        annotations:
          summary: Network {{ $labels.namespace }}/{{ $labels.network }} has been down for five minutes, or the operator cannot reach it. See its Ready condition.
          runbook_url: docs/runbooks/network-down.md
      - alert: CCFNodeMissing
        expr: max by (namespace, network) (max_over_time(ccf_network_nodes_missing{network!~"ccf-drill-[0-9a-f]{8}"}[150s])) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Network {{ $labels.namespace }}/{{ $labels.network }} has had fewer working nodes than its spec requests for 15 minutes.
          runbook_url: docs/runbooks/network-unstable.md
      - alert: CCFAdministratorAwaited
        # CCFNetworkBlocked takes precedence.
        expr: >-
          max by (namespace, network) (max_over_time(ccf_network_required_action{actor="Person"}[150s])) == 1
          and on (namespace, network) last_over_time(ccf_network_outage{network!~"ccf-drill-[0-9a-f]{8}"}[150s])
          unless on (namespace, network) ccf_network_phase{phase="Blocked"} == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Network {{ $labels.namespace }}/{{ $labels.network }} has been waiting for an administrator for 15 minutes. See its status.nextStep.
          runbook_url: docs/runbooks/network-unstable.md
      - alert: CCFFrequentElections
        # One election can skip several views. Each new node excuses one election, because it may replace the primary.
        expr: >-
          changes((max by (namespace, network) (ccf_network_committed_view))[15m:15s])
          - (max by (namespace, network) (max_over_time(ccf_network_nodes_planned[15m]))
          - min by (namespace, network) (min_over_time(ccf_network_nodes_planned[15m]))) >= 4
          and on (namespace, network) last_over_time(ccf_network_outage{network!~"ccf-drill-[0-9a-f]{8}"}[150s])
        labels: {severity: warning}
        annotations:
          summary: Network {{ $labels.namespace }}/{{ $labels.network }} has had at least four unexpected elections in 15 minutes.
          runbook_url: docs/runbooks/network-unstable.md
      - alert: CCFFrequentReplacements
        expr: >-
          min by (namespace, network) (last_over_time(ccf_network_failed_nodes_removed[150s]))
          - min by (namespace, network) (min_over_time(ccf_network_failed_nodes_removed[6h])) >= 3
          and on (namespace, network) last_over_time(ccf_network_outage{network!~"ccf-drill-[0-9a-f]{8}"}[150s])
        labels: {severity: warning}
        annotations:
          summary: At least three nodes of network {{ $labels.namespace }}/{{ $labels.network }} have failed in six hours.
          runbook_url: docs/runbooks/network-unstable.md
      - alert: CCFFrequentRecoveries
        # A restored or promoted network inherits its ledger's count, so the samples from before that are ignored.
        expr: >-
          min by (namespace, network) (last_over_time(ccf_network_recoveries[150s]))
          - min_over_time((min by (namespace, network) (ccf_network_recoveries and ccf_network_outage))[6h:1m]) >= 2
          and on (namespace, network) last_over_time(ccf_network_outage{network!~"ccf-drill-[0-9a-f]{8}"}[150s])
        labels: {severity: warning}
        annotations:
          summary: Network {{ $labels.namespace }}/{{ $labels.network }} has been recovered at least twice in six hours.
          runbook_url: docs/runbooks/network-unstable.md
      - alert: CCFMemoryFilling
        # Unlike the working set, the RSS excludes the ledger's page cache, which the kernel can reclaim.
        # The RSS includes pages that CCF has freed, but the working set cannot correct that: it still omits those
        # pages after CCF has filled them again (CCF facts 14.9).
        # kube-prometheus-stack drops the kubelet's metric for the limit, but it includes kube-state-metrics.
        # A node's pod is named <network>-<UID prefix>-<counter>.
        expr: >-
          max by (namespace, network) (label_replace(
          max by (namespace, pod) (container_memory_rss{container="ccf"})
          / max by (namespace, pod) (container_spec_memory_limit_bytes{container="ccf"} > 0
          or kube_pod_container_resource_limits{container="ccf", resource="memory"} > 0),
          "network", "$1", "pod", "(.+)-[^-]+-[0-9]+")) > 0.8
          and on (namespace, network) last_over_time(ccf_network_outage{network!~"ccf-drill-[0-9a-f]{8}"}[150s])
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A node of network {{ $labels.namespace }}/{{ $labels.network }} uses more than 80% of its memory limit. All nodes hold the same state, so they can run out of memory together.
          runbook_url: docs/runbooks/network-unstable.md
  - name: ccf-operator
    rules:
      - alert: CCFOperatorAbsent
        expr: >-
          absent(ccf_operator_leader == 1)
          or count(count by (shard) (ccf_operator_leader == 1)) < max(ccf_operator_shards)
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: The CCF operator, or one of its shards, has no active replica. Its networks are not recovered if they lose quorum.
          runbook_url: docs/runbooks/operator-not-working.md
      - alert: CCFReconcileErrors
        expr: sum by (namespace, pod) (rate(ccf_operator_reconcile_total{result="error"}[5m])) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The CCF operator has been reporting reconcile errors for ten minutes.
          runbook_url: docs/runbooks/operator-not-working.md
  - name: ccf-backups
    rules:
      - alert: CCFBackupFailing
        expr: >-
          last_over_time(min without (pod, instance) (ccf_backup_schedule_failing{network!~"ccf-drill-[0-9a-f]{8}"})[150s:10s]) == 1
          and on (namespace, schedule) last_over_time(max without (pod, instance) (ccf_backup_schedule_suspended)[150s:10s]) == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Backup schedule {{ $labels.namespace }}/{{ $labels.schedule }} of network {{ $labels.network }} is failing. See its status.lastFailure.
          runbook_url: docs/runbooks/backup-failing.md
      - alert: CCFBackupOverdue
        # The operator computes the deadline from the schedule's own times. A suspended schedule has no deadline.
        expr: last_over_time(max without (pod, instance) (ccf_backup_schedule_deadline_timestamp_seconds{network!~"ccf-drill-[0-9a-f]{8}"})[150s:10s]) < time()
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: A backup of network {{ $labels.network }} is overdue. Schedule {{ $labels.namespace }}/{{ $labels.schedule }} has had no successful backup since one was due.
          runbook_url: docs/runbooks/backup-overdue.md
      - alert: CCFArchiveLagging
        expr: >-
          (min without (pod, instance) (ccf_archive_lag_seconds{network!~"ccf-drill-[0-9a-f]{8}"} > bool 120)
          or last_over_time(min without (pod, instance) ((last_over_time(ccf_archive_lag_seconds{network!~"ccf-drill-[0-9a-f]{8}"}[10s]) > bool 120)
          * (ccf_archive_lag_seconds offset 30s > bool 120))[150s:10s])) == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: Archive {{ $labels.namespace }}/{{ $labels.archive }} of network {{ $labels.network }} is more than two minutes behind on this site.
          runbook_url: docs/runbooks/archive-and-failover.md
      - alert: CCFArchiveFailing
        expr: last_over_time(min without (pod, instance) (ccf_archive_failing{network!~"ccf-drill-[0-9a-f]{8}"})[150s:10s]) == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Archive {{ $labels.namespace }}/{{ $labels.archive }} of network {{ $labels.network }} is failing. See its Stalled condition.
          runbook_url: docs/runbooks/archive-and-failover.md
