# Alerts for a member agent. The rules expect the scrape job `ccf-member-agent`. The chart replaces that selector with
# the job and namespace of its release, so that each release alerts only on its own agent.
groups:
  - name: ccf-member-agent
    rules:
      - alert: CCFAgentCheckFailed
        expr: ccf_member_agent_check_failed{job="ccf-member-agent"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Member agent {{ $labels.job }} refuses a service because the check {{ $labels.check }} did not pass.
          runbook_url: docs/runbooks/agent-refused.md
      - alert: CCFAgentNeedsMember
        expr: ccf_member_agent_needs_member{job="ccf-member-agent"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Member agent {{ $labels.job }} cannot continue until its member acts.
          runbook_url: docs/runbooks/agent-refused.md
      - alert: CCFAgentWitnessStale
        expr: time() - ccf_member_agent_last_witness_timestamp_seconds{job="ccf-member-agent"} > 300
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Member agent {{ $labels.job }} is not recording the service's transactions. It cannot detect the loss of newer ones.
          runbook_url: docs/runbooks/agent-refused.md
      - alert: CCFAgentDown
        expr: up{job="ccf-member-agent"} == 0 or absent(up{job="ccf-member-agent"})
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: Member agent {{ $labels.job }} is down. It does not record transactions or take part in a recovery.
          runbook_url: docs/runbooks/agent-refused.md
