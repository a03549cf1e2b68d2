"""Replaces kubectl with a program that responds from files. Only the objects that a test adds exist."""

import json
import os
import sys
from dataclasses import dataclass
from pathlib import Path
from typing import Any

_PROGRAM = """#!{python} -IS
import json, pathlib, sys
root = pathlib.Path({root!r})
words = sys.argv[1:]
with open(root / "calls", "a") as calls:
    calls.write(json.dumps(words) + chr(10))
while words and words[0] in ("--kubeconfig", "--context", "--namespace"):
    words = words[2:]
error = root / "error"
if error.exists():
    sys.exit(error.read_text())
if words[0] == "get" and "--selector" in words:
    items = [json.loads(f.read_text()) for f in sorted(root.glob(words[1].split(".")[0] + "-*.json"))]
    print(json.dumps({{"items": items}}))
elif words[0] == "get" and words[2].startswith("-"):
    print(json.dumps({{"items": []}}))
elif words[0] == "get":
    file = root / f"{{words[1].split('.')[0]}}-{{words[2]}}.json"
    print(file.read_text() if file.exists() else "", end="")
elif words[0] == "config" and (root / "kubeconfig.json").exists():
    print((root / "kubeconfig.json").read_text())
elif words[:3] == ["config", "view", "--output=json"]:
    contexts = [dict(name="test", context=dict(namespace="ccf"))]
    print(json.dumps({{"current-context": "test", "contexts": contexts}}))
elif words[0] == "apply" and "--dry-run=server" in words and (root / "admits").exists():
    pass
elif words[0] == "create":
    made = json.load(sys.stdin)
    made["metadata"]["name"] = made["metadata"].get("name") or made["metadata"]["generateName"] + "1"
    print(json.dumps(made))
elif words[0] == "logs" and (root / f"log-{{words[1]}}").exists():
    print((root / f"log-{{words[1]}}").read_text())
elif words[0] == "logs":
    print(f"log of {{words[1]}}" + chr(10) + "password=hunter22")
else:
    sys.exit(f"unknown: {{words}}")
"""


@dataclass(frozen=True)
class Stub:
    """Holds the directory with the stub program and the files that it responds from."""

    root: Path

    @property
    def program(self) -> str:
        return str(self.root / "kubectl")

    def put(self, plural: str, raw: Any) -> None:
        """Add an object."""
        (self.root / f"{plural}-{raw['metadata']['name']}.json").write_text(json.dumps(raw))

    def log(self, pod: str, text: str) -> None:
        """Set the log of a pod."""
        (self.root / f"log-{pod}").write_text(text)

    def fail(self, message: str) -> None:
        """Make every call fail with this error message."""
        (self.root / "error").write_text(message)

    def calls(self) -> list[list[str]]:
        """Return the arguments of each call."""
        return [json.loads(line) for line in (self.root / "calls").read_text().splitlines()]


def stub(directory: Path) -> Stub:
    """Create a stub that has no objects."""
    kubectl = Stub(directory)
    program = Path(kubectl.program)
    program.write_text(_PROGRAM.format(python=sys.executable, root=str(directory)))
    os.chmod(program, 0o700)
    return kubectl
