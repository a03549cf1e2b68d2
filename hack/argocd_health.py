"""This script generates the patch for argocd-cm from the health checks in the chart.

Run: python -m hack.argocd_health examples/argocd/bootstrap/argocd-cm.yaml
"""

import sys
from pathlib import Path
from textwrap import indent

from hack.written_page import write_page

RULES = Path(__file__).resolve().parents[1] / "charts/ccf-operator/argocd/ccf.dev"
_HEADER = """\
# Adds the health checks for all CCF kinds to Argo CD. This is a merge patch: do not use it with `kubectl apply`.
# `make docs` generates it from charts/ccf-operator/argocd.
apiVersion: v1
kind: ConfigMap
metadata:
  name: argocd-cm
data:
"""


def patch() -> str:
    """Return the patch as YAML."""
    return _HEADER + "".join(
        f"  resource.customizations.health.ccf.dev_{rule.parent.name}: |\n{indent(rule.read_text(), '    ')}"
        for rule in sorted(RULES.glob("*/health.lua"))
    )


if __name__ == "__main__":
    write_page(patch(), sys.argv[1:])
