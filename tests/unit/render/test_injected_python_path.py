"""A monitoring agent can load its own packages into every Python process, through PYTHONPATH and `sitecustomize`."""

import json
import re
import subprocess
import sys
from pathlib import Path

import pytest

import ccf_operator
from ccf_operator.api.node_status import Command
from ccf_operator.render.helper_pod_builder import operator_container
from ccf_operator.render.pod import pod, stage_container
from ccf_operator.render.sync_container import with_sync_container
from support.specs.orders import order_of

SOURCE = Path(ccf_operator.__file__).parents[1]
DOCKERFILE = (SOURCE.parent / "Dockerfile").read_text()
ORDER = order_of(Command.JOIN, storage={"durability": "Periodic"})
COMMANDS = {
    "stage": stage_container(ORDER)["command"],
    "sync": with_sync_container(pod(ORDER), ORDER)["spec"]["initContainers"][-1]["command"],
    "helper": operator_container("operator:1", [])["command"],
    "backup": operator_container("operator:1", [], module="backup")["command"],
    "operator": json.loads(re.search(r"^ENTRYPOINT (.*)", DOCKERFILE, re.MULTILINE)[1]),
}


def run(command, directory, injected, *arguments):
    environment = {"PYTHONPATH": str(injected)}
    words = [sys.executable, *command[1:], *arguments]
    return subprocess.run(words, cwd=directory, env=environment, capture_output=True, text=True, check=False)


def test_backup_pod_starts_although_an_agent_provides_an_older_package(tmp_path):
    (tmp_path / "typing_extensions.py").write_text("from typing import *\n")  # It lacks all newer names.
    (tmp_path / "sitecustomize.py").write_text("import typing_extensions\n")
    result = run(COMMANDS["backup"], SOURCE, tmp_path, "--help")
    assert result.returncode == 0, result.stderr


@pytest.mark.parametrize("name", COMMANDS)
def test_command_ignores_the_agent_and_needs_only_the_working_directory(name, tmp_path):
    """An older operator image has no .pth file. The module here reports how Python was started."""
    agent, image = tmp_path / "agent", tmp_path / "image"
    agent.mkdir()
    (agent / "sitecustomize.py").write_text("print('injected')\n")
    package = image
    for part in COMMANDS[name][-1].split("."):
        (package := package / part).mkdir(parents=True)
        (package / "__init__.py").touch()
    (package / "__main__.py").write_text("import sys; print(sys.stdout.write_through, sys.dont_write_bytecode)\n")
    assert run(COMMANDS[name], image, agent).stdout == "True True\n"


def test_working_directory_of_the_image_has_the_packages():
    assert re.findall(r"^WORKDIR (.*)", DOCKERFILE, re.MULTILINE) == re.findall(r"--target (\S+)", DOCKERFILE)
