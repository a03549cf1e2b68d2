"""A user's Git repository that starts as a copy of an example."""

import os
import re
import shutil
import subprocess
import sys
from collections.abc import Iterator
from contextlib import AbstractContextManager, contextmanager
from dataclasses import dataclass
from pathlib import Path

import yaml

from e2e.gitops import git_server
from e2e.gitops.processes import serving
from e2e.harness.environment import CHART, ROOT
from e2e.harness.kubectl import Object

GIT_PORT = 19418
BASE = "networks/bank/base"
"""The directory that `kubectl ccf init` writes."""
MANIFEST = f"{BASE}/network.yaml"


@dataclass(frozen=True)
class Repository:
    """A work tree with the branch `main`. The server reads it directly, so a commit needs no push."""

    path: Path

    @property
    def url(self) -> str:
        """The URL in the test cluster's network namespace."""
        return f"http://127.0.0.1:{GIT_PORT}/{self.path.name}"

    def served(self) -> AbstractContextManager[None]:
        """Run the Git server during the block."""
        command = [sys.executable, "-I", git_server.__file__, str(self.path.parent), str(GIT_PORT)]
        return serving(command, port=GIT_PORT, log=self.path.with_name("git-server.log"))

    def copy_example(self, example: str, s3_endpoint: str) -> None:
        """Copy an example and the chart, and replace the URLs of git.example and s3.example.

        The example installs charts/ccf-operator as the release `ccf-operator`. Its overlay networks/bank adds
        `spec.restore` and a CCFBackupSchedule to BASE. Both use the bucket `backups` and the Secret `backup-keys`.
        """
        shutil.copytree(ROOT / "examples" / example, self.path)
        for file in self.path.rglob("*.yaml"):
            text = re.sub(r"https://git\.example/[\w./-]+", self.url, file.read_text())
            file.write_text(text.replace("https://s3.example", s3_endpoint))
        shutil.copytree(CHART, self.path / CHART.relative_to(ROOT))
        self._git("init", "--initial-branch=main")

    @contextmanager
    def editing(self, name: str) -> Iterator[Object]:
        """Yield the content of a YAML file with one document, and write it back after the block."""
        file = self.path / name
        content = yaml.safe_load(file.read_text())
        yield content
        file.write_text(yaml.safe_dump(content, sort_keys=False))

    def commit(self, message: str) -> None:
        """Commit every change in the work tree."""
        self._git("add", "--all")
        self._git("commit", "--message", message)

    def head(self) -> str:
        """Return the hash of the last commit."""
        return self._git("rev-parse", "HEAD")

    def _git(self, *arguments: str) -> str:
        command = ["git", "-c", "user.name=e2e", "-c", "user.email=e2e@git.example", *arguments]
        variables = {"PATH": os.environ["PATH"], "GIT_CONFIG_NOSYSTEM": "1"}
        return subprocess.check_output(command, cwd=self.path, env=variables, text=True).strip()
