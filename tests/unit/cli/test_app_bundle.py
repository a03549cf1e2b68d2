"""`app deploy --dry-run` reads the layouts of real applications, and leaves out what must stay private."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from ccf_operator.cli.app import run
from ccf_operator.cli.errors import Exit
from members import generate_member

METADATA = {"endpoints": {"/": {"get": {"js_module": "app.js"}}}}
SOURCE = "export function get() {}\n"
APP = {"app.json": METADATA, "src/app.js": SOURCE}
MODULE = {"name": "app.js", "module": SOURCE}
BUNDLE = {"metadata": METADATA, "modules": [MODULE]}
ACTION = {"name": "set_js_app", "args": {"bundle": BUNDLE}}
KEY = generate_member("alice").key_pem


@pytest.fixture
def deploy(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("PATH", "")

    def deploy(files, path=".", code=Exit.DONE):
        for name, content in files.items():
            Path(name).parent.mkdir(parents=True, exist_ok=True)
            if isinstance(content, Path):
                Path(name).symlink_to(content)
            else:
                Path(name).write_text(content if isinstance(content, str) else json.dumps(content))
        assert run(["app", "deploy", "bank", path, "--dry-run"]) == code
        return capsys.readouterr()

    return deploy


LAYOUTS = {
    "source": (APP, "."),
    "Windows text": (APP | {"src/app.js": "\ufeff" + SOURCE.replace("\n", "\r\n")}, "."),
    "built": ({"app.json": METADATA, "src/app.ts": "", "dist/app.json": METADATA, "dist/src/app.js": SOURCE}, "."),
    "built bundle": ({"dist/bundle.json": BUNDLE}, "."),
    "bundle": ({"b.json": BUNDLE}, "b.json"),
    "proposal": ({"p.json": {"actions": [ACTION]}}, "p.json"),
    "other files": (APP | dict.fromkeys(["src/.a.js", "src/.b/c.js", "src/node_modules/d.js", "src/e.pem"], KEY), "."),
}


@pytest.mark.parametrize("layout", LAYOUTS)
def test_every_layout_gives_the_same_proposal(deploy, layout):
    assert json.loads(deploy(*LAYOUTS[layout]).out) == {"actions": [ACTION]}


def test_imported_dependencies_of_a_build_are_included(deploy):
    files = {
        "src/app.js": "/*\nimport x from 'example';\n*/\nimport {\n  a\n} from './node_modules/.pnpm/a.mjs';",
        "src/lazy.js": "",
        "src/node_modules/.pnpm/a.mjs": 'let a;import("../b.js")',
        "src/node_modules/b.js": "export * from 'app.js';",
    }
    [action] = json.loads(deploy(APP | files).out)["actions"]
    assert [f"src/{one['name']}" for one in action["args"]["bundle"]["modules"]] == list(files)


INVALID = {
    "neither app.json": {"src/endpoints/app.json": METADATA},
    "npm run build": {"app.json": METADATA, "src/app.ts": SOURCE},
    "imports lodash": APP | {"src/app.js": "import * as _ from 'lodash';"},
    "imports ../secret.js": APP | {"src/app.js": "import '../secret.js';", "secret.js": ""},
    "links to a file outside": APP | {"secret": "", "src/link.js": Path("../secret")},
    "key.js contains a private key": APP | {"src/key.js": f"const key = `{KEY}`;"},
    "json contains a private key": {"bundle.json": BUNDLE | {"modules": [MODULE | {"module": json.dumps(KEY)}]}},
    "valid endpoints": APP | {"app.json": {"endpoints": {"/": []}}},
    "line 1": APP | {"app.json": "{,"},
    "not an application": {"bundle.json": {"actions": [ACTION, {"name": "set_member"}]}},
    "unique": {"bundle.json": BUNDLE | {"modules": [MODULE, MODULE]}},
    "which is not in": {"bundle.json": BUNDLE | {"modules": []}},
}


@pytest.mark.parametrize("message", INVALID)
def test_invalid_application_is_refused(deploy, message):
    out, err = deploy(INVALID[message], code=Exit.USAGE)
    assert not out
    assert message in err


def test_size_warning_counts_the_encoded_proposal(deploy):
    assert not deploy(APP | {"src/big.js": "//" + "e" * 200_000}).err
    assert "maxBodySize" in deploy(APP | {"src/big.js": "//" + "é" * 200_000}).err


def test_endpoints_can_use_the_camel_case_that_ccf_reports(deploy):
    metadata = {"endpoints": {"/a": {"get": {"jsModule": "app.js"}}}}
    [action] = json.loads(deploy(APP | {"app.json": metadata}).out)["actions"]
    assert action["args"]["bundle"]["metadata"] == metadata
