# An optional alert for a Prometheus that has the metrics of all agents of one network. Replace each selector with one
# that matches exactly those agents. The chart uses metrics.prometheusRule.consortiumSelector.
groups:
  - name: ccf-consortium
    rules:
      - alert: CCFTooFewAgentsReady
        # Each member counts once. If no agent reports, the threshold is unknown, but it is at least 1.
        expr: >-
          (sum(max by (member_id) (ccf_member_agent_ready_shares{job="ccf-member-agent"} and ignoring (member_id)
          time() - ccf_member_agent_last_witness_timestamp_seconds{job="ccf-member-agent"} <= 300)) or vector(0))
          < (max(ccf_member_agent_recovery_threshold{job="ccf-member-agent"}) or vector(1))
        for: 15m
        labels: {severity: warning, job: ccf-member-agent}
        annotations:
          summary: The ready member agents hold fewer shares ({{ $value }}) than the recovery threshold. A recovery would wait for the members.
          runbook_url: docs/runbooks/agent-refused.md
