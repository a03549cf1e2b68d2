"""Evaluates the chart's alert rules on given series with promtool."""

import subprocess
from typing import Any

import yaml

from integration.conftest import CHART

ALERTS = CHART / "alerts.yaml"
BANK = 'namespace="prod",network="bank"'
DRILL = "ccf-drill-0123abcd"


def firing(minute: int, *alerts: str) -> dict[str, Any]:
    samples = [{"labels": f'{{alertname="{alert}"}}', "value": 1} for alert in alerts]
    expression = 'count by (alertname) (ALERTS{alertstate="firing"})'
    return {"expr": expression, "eval_time": f"{minute}m", "exp_samples": samples}


def with_drill(case):
    """Add the network of a drill with the same faults as `bank`. Any alert for it would change the expected counts."""
    inputs = case["input_series"]
    copies = [row | {"series": row["series"].replace("bank", DRILL)} for row in inputs if BANK in row["series"]]
    return case | {"input_series": [*inputs, *copies]}


def check_alerts(prometheus_programs, tmp_path, cases, rules=ALERTS, every="1m"):
    test = {"rule_files": [str(rules)], "evaluation_interval": every, "tests": [with_drill(case) for case in cases]}
    (tmp_path / "alerts.yaml").write_text(yaml.safe_dump(test))
    done = subprocess.run(
        [prometheus_programs / "promtool", "test", "rules", tmp_path / "alerts.yaml"], capture_output=True, text=True
    )
    assert done.returncode == 0, done.stdout + done.stderr
