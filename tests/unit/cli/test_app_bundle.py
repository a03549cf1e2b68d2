"""`app deploy --dry-run` reads the layouts of real applications, and leaves out what must stay private."""

import json
from pathlib import Path

import pytest

from ccf_operator.ccf.governance import messages
from ccf_operator.cli.app import run
from ccf_operator.cli.errors import Exit
from ccf_operator.cli.governance.proposal_file import check_prepared, read_proposal
from ccf_operator.constitution import engine
from support.consortium.members import generate_member

METADATA = {"endpoints": {"/": {"get": {"js_module": "app.js"}}}}
SOURCE = "export function get() {}\n"
APP = {"app.json": METADATA, "src/app.js": SOURCE}
MODULE = {"name": "app.js", "module": SOURCE}
BUNDLE = {"metadata": METADATA, "modules": [MODULE]}
ACTION = {"name": "set_js_app", "args": {"bundle": BUNDLE}}
ALLOW = "--allow-broken-endpoints"
KEY = generate_member("alice").key_pem


@pytest.fixture
def deploy(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("PATH", "")

    def deploy(files, path=".", code=Exit.DONE, options=()):
        for name, content in files.items():
            Path(name).parent.mkdir(parents=True, exist_ok=True)
            if isinstance(content, Path):
                Path(name).symlink_to(content)
            else:
                Path(name).write_text(content if isinstance(content, str) else json.dumps(content))
        assert run(["app", "deploy", "bank", path, "--dry-run", *options]) == code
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


def test_import_in_a_template_is_only_text(deploy):
    assert not deploy(APP | {"src/app.js": "const text = `\\`\nimport x from 'gone'`"}).err


INVALID = {
    "imports indented": APP | {"src/unused.js": "  import 'indented';"},
    "neither app.json": {"src/endpoints/app.json": METADATA},
    "npm run build": {"app.json": METADATA, "src/app.ts": SOURCE},
    "imports lodash": APP | {"src/app.js": "import * as _ from 'lodash';"},
    "imports ../secret.js": APP | {"src/app.js": "import '../secret.js';", "secret.js": ""},
    "links to a file outside": APP | {"secret": "", "src/link.js": Path("../secret")},
    "key.js contains a private key": APP | {"src/key.js": f"const key = `{KEY}`;"},
    "json contains a private key": {"bundle.json": BUNDLE | {"modules": [MODULE | {"module": json.dumps(KEY)}]}},
    "valid endpoints": APP | {"app.json": {"endpoints": {"/": []}}},
    "not valid UTF-8": APP | {"src/caf\udce9.js": ""},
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


def bundle_with(source, **fields):
    modules = {
        "app.js": source,
        "lib/all.js": "export * from './all.js'; export * from '../b.js'; export {get as other} from '../b.js'",
        "b.js": "export function get() {}; export default (f) => f",
    }
    endpoint = {"js_module": "app.js", "js_function": "get", **fields}
    listed = [{"name": name, "module": text} for name, text in modules.items()]
    return {"metadata": {"endpoints": {"/": {"get": endpoint}}}, "modules": listed}


@pytest.mark.parametrize(
    "source",
    [
        'import w,{get as e}from"./b.js";import*as n from"b.js";import"/b.js";const t=w(e);export{t as get,n};',
        "import {get, // it's, used\n other /* gone */ as x,} from './lib/all.js'\nexport {get} // the end",
        "// import {gone} from './b.js'\n// we import\nimport {get} from './b.js'; export {get}",
        "const a = `\nimport x from 'gone'`, b = /'/, c = \"import 'gone'\"; export async function get() {}",
        "ccf.enableUntrustedDateTime(true); const rows = ccf.kv.rows; export const {get} = {get() {}}",
        "export let get = {}; get = ccf.extension.handler()",
        "const verify = snp_attestation.verifySnpAttestation; export const get = () => verify()",
        "#!/usr/bin/env node\nexport const get = async () => await 1",
        "import w from './b.js'; if (w(1) !== 1) throw new Error('version'); export const get = () => {}",
        "import w from './b.js'; class A extends w(Object) {}; [...w([])]; export const get = () => A",
        "export {default as wrap} from './b.js'; export * as b from './b.js'; export function get() {}",
    ],
)
def test_working_bundle_is_proposed_unchanged_without_a_warning(deploy, source):
    bundle = bundle_with(source, forwarding_required="never", authn_policies=[{"all_of": ["jwt", "any_cert"]}])
    out, err = deploy({"bundle.json": bundle}, "bundle.json")
    assert json.dumps(json.loads(out)["actions"][0]["args"]) == json.dumps({"bundle": bundle})
    assert not err


@pytest.mark.parametrize(
    ("bundle", "message"),
    [
        (bundle_with("function get() {} // export function get() {}"), "GET / uses get"),
        (bundle_with("import w from './b.js'; ccf.gone(); export const put = w()"), "exports no function"),
        (bundle_with("const a = require('a'); export const get = () => a"), "require is not defined"),
        (bundle_with("throw new Error('unset'); export const get = () => ccf.kv"), "Error: unset"),
        (bundle_with("export const get = await (() => {})"), "top-level await"),
        (bundle_with("await new Promise(() => {}); export const get = () => {}"), "top-level await"),
        (bundle_with("Promise.resolve().then(Date); null.a; export const get = () => {}"), "TypeError"),
        (bundle_with("export const get = late; const late = () => {}"), "late is not initialized"),
        (bundle_with("export class get {}"), "exports no function"),
        (bundle_with("export const get = 1"), "exports no function"),
        (bundle_with("export * from './lib/all.js'", js_function="put"), "exports no function"),
        (bundle_with("import './b.js'; export function get( {}"), "not valid JavaScript"),
        (bundle_with('let a;import{b}from"./b";' + SOURCE), "imports b, which is not in"),
        (bundle_with("import {gone} from './lib/all.js';" + SOURCE), "lib/all.js does not export"),
        (bundle_with("import all from './lib/all.js';" + SOURCE), "imports default"),
        (bundle_with(SOURCE, js_module="gone.js"), "uses module gone.js"),
        (bundle_with(SOURCE, authn_policies=["user_certs"]), "policy user_certs"),
        (bundle_with(SOURCE, authnPolicies=[{"all_of": ["jwt", "JWT"]}]), "policy JWT"),
    ],
)
def test_broken_endpoint_stops_only_a_deploy_that_does_not_allow_it(deploy, capsys, bundle, message):
    actions = [{"name": "set_js_app", "args": {"bundle": bundle}}]
    refusal = deploy({"p.json": {"actions": actions}}, "p.json", Exit.USAGE).err
    assert message in refusal
    assert ALLOW in refusal
    allowed = deploy({}, "p.json", options=[ALLOW])
    assert message in allowed.err
    assert read_proposal(Path("p.json")) == json.loads(allowed.out)["actions"]
    assert message in capsys.readouterr().err
    check_prepared(messages.proposal(actions, 0), "message")
    assert message in capsys.readouterr().err


def test_allowed_fault_hides_neither_other_faults_nor_a_private_key(deploy):
    stale = {"js_module": "app.js", "js_function": "gone"}
    files = APP | {"app.json": {"endpoints": {"/": {"get": stale, "put": stale}}}, "src/old.js": " import 'lost';"}
    out, err = deploy(files, options=[ALLOW])
    assert all(fault in err for fault in ("imports lost", "GET / uses gone", "PUT / uses gone"))
    assert out.count("forwarding_required") == 2
    assert "private key" in deploy({"src/key.js": f"`{KEY}`"}, code=Exit.USAGE, options=[ALLOW]).err


@pytest.mark.parametrize(
    ("source", "warning"),
    [
        ("throw new Error('unset'); export function get() {}", "Error: unset"),
        ("export const get = extension.handler()", "extension is not defined"),
        ("export const get = globalThis.extension.handler()", "TypeError"),
        ("import './b.js'; export const get = require('a')", "require is not defined"),
        ("export const get = () => {}; await 1", "top-level await"),
        ("if (!ccf.extension) await 1; export const get = () => {}", "top-level await"),
        ("import w from './b.js'; export const get = await w(() => {})", "top-level await"),
        ("import w from './b.js'; `${new (w(Map))().size}`; export const get = typo", "typo is not defined"),
        ("import w from './b.js'; export const get = w(late); const late = () => {}", "late is not initialized"),
        ("export {get} from './b.js'", "re-exports"),
        ("export * from './lib/all.js'", "re-exports"),
        ("import /* unusual */ {get} from './b.js'; export {get}", "cannot analyze"),
    ],
)
def test_uncertain_endpoint_is_only_a_warning(deploy, source, warning):
    assert warning in deploy({"bundle.json": bundle_with(source)}).err


def test_check_ends_if_a_module_replaces_promises_and_queues_jobs_forever(deploy, monkeypatch):
    monkeypatch.setattr(engine, "SECONDS", 1)
    source = SOURCE + "Promise.race = () => new Promise(() => {}); (async () => { for (;;) await 0 })()"
    assert "cannot analyze" in deploy({"bundle.json": bundle_with(source)}).err


def test_missing_import_in_a_directory_is_refused_without_the_engine(deploy, monkeypatch):
    monkeypatch.setattr(engine, "IS_INSTALLED", False)
    source = "// import 'comment';\nimport './gone.js';\n" + SOURCE
    assert "gone.js" in deploy(APP | {"src/app.js": source}, code=Exit.USAGE).err


def test_functions_are_skipped_without_the_engine(deploy, monkeypatch):
    monkeypatch.setattr(engine, "IS_INSTALLED", False)
    assert "skipped the check" in deploy({"bundle.json": bundle_with("")}).err


@pytest.mark.parametrize(
    ("fields", "added"),
    [
        ({}, "always"),
        ({"redirection_strategy": "to_primary"}, "always"),
        ({"redirection_strategy": "none"}, "never"),
        ({"redirectionStrategy": "to_backup"}, "never"),
        ({"forwardingRequired": "never"}, None),
    ],
)
def test_missing_forwarding_is_derived(deploy, fields, added):
    [action] = json.loads(deploy({"bundle.json": bundle_with(SOURCE, **fields)}).out)["actions"]
    assert action["args"]["bundle"]["metadata"]["endpoints"]["/"]["get"].get("forwarding_required") == added


def test_total_size_is_refused_before_a_file_is_read(deploy, capsys):
    deploy(APP)
    for name in ("src/a.js", "src/b.js"):
        with Path(name).open("wb") as file:
            file.write(b"\xff")  # Reading this would give another error.
            file.truncate(40_000_000)
    assert "total size" in deploy({}, code=Exit.USAGE).err
    assert run(["constitution", "check", "src"]) == Exit.USAGE
    assert "total size" in capsys.readouterr().err
