"""The notes that Helm prints after an installation."""

import re
import shutil
from pathlib import Path

import pytest
import yaml

from integration.conftest import CHART, Helm


@pytest.mark.parametrize("shards", [1, 2])
def test_the_notes_name_each_deployment(helm: Helm, tmp_path: Path, shards: int) -> None:
    # `helm template` omits the notes, and `helm install --dry-run` needs a cluster.
    chart = shutil.copytree(CHART, tmp_path / "chart")
    notes = 'kind: Notes\ntext: {{ include (print .Template.BasePath "/NOTES.txt") . | toJson }}'
    (chart / "templates/notes.yaml").write_text(notes)
    text = helm("template", "ops", str(chart), "--set", f"crd.install=false,shards={shards}")
    deployments = [one["metadata"]["name"] for one in yaml.safe_load_all(text) if one and one["kind"] == "Deployment"]
    assert re.findall(r"rollout status deployment/([\w-]+)", text) == deployments
