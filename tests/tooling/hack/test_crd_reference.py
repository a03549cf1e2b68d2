import re
from typing import Any

import pytest

from ccf_operator.api.crd import Schema, definition
from hack import crd_reference
from support.docs.pages import ROOT


@pytest.mark.parametrize("name", crd_reference.pages())
def test_crd_reference_page_is_up_to_date(name: str) -> None:
    assert (ROOT / "docs/reference" / name).read_text() == crd_reference.pages()[name], "run: make docs"


def page(properties: Schema, **spec: Any) -> str:
    crd = definition()
    [version] = crd["spec"]["versions"]
    schema = {"type": "object", "description": "Asked for.", "properties": properties, **spec}
    version["schema"]["openAPIV3Schema"]["properties"] = {"spec": schema, "status": {**schema, "properties": {}}}
    return crd_reference.pages_of(crd, {})["ccfnetwork-spec.md"]


def test_field_row_shows_its_default_and_validation() -> None:
    shown = page(
        {
            "nodes": {"type": "integer", "minimum": 1, "maximum": 9, "default": 3, "description": "How many | so."},
            "mode": {"type": "string", "enum": ["On", "Off"], "minLength": 1},
        },
        required=["mode"],
        **{"x-kubernetes-validations": [{"rule": "…", "message": "write <name>"}]},
    )
    assert "| `nodes` | integer | `3` | How many \\| so.<br>**Validation:** At least 1. At most 9. |" in shown
    assert "| `mode` | `On` \\| `Off` | **required** |  |" in shown
    assert shown.partition("**Validation rules.**")[2].split("\n\n")[1] == "- write &lt;name>"


def test_a_rule_for_creation_and_updates_is_shown_once():
    rules = [{"rule": "…", "message": message} for message in ("Too small.", "Too small. You can keep it.", "Other.")]
    shown = page({}, **{"x-kubernetes-validations": rules})
    assert "\n\n- Too small. You can keep it.\n- Other.\n" in shown


def test_the_spec_and_the_status_of_a_network_have_separate_pages():
    headings = {name: re.findall(r"(?m)^###? (spec|status)\b", text) for name, text in crd_reference.pages().items()}
    assert set(headings["ccfnetwork-spec.md"]) == {"spec"}
    assert set(headings["ccfnetwork-status.md"]) == {"status"}
    assert set(headings["ccfbackup.md"]) == {"spec", "status"}


def test_each_object_type_gets_one_table() -> None:
    inner = {"type": "object", "properties": {"key": {"type": "string"}}}
    shown = page(
        {
            "members": {"type": "array", "items": inner, "maxItems": 4},
            "named": {
                "type": "object",
                "additionalProperties": {"type": "array", "items": {**inner, "required": ["key"]}},
            },
            "same": inner,
            "plain": {"type": "object", "additionalProperties": {"type": "string"}},
            "size": {"x-kubernetes-int-or-string": True},
        }
    )
    assert "| `members` | list of [object](#specmembers) |  | <br>**Validation:** At most 4 items. |" in shown
    assert "| `named` | map to list of [object](#specnamed) |" in shown
    assert "| `same` | [object](#specmembers) |" in shown
    assert "| `plain` | map to string |" in shown
    assert "| `size` | integer or string |" in shown
    assert re.findall("^### (.*)$", shown, re.MULTILINE) == ["spec.members[]", "spec.named[][]"]


def test_internal_fields_are_listed_on_a_separate_page():
    public = crd_reference.pages()["ccfnetwork-status.md"]
    internal = crd_reference.pages()[crd_reference.INTERNAL_PAGE]
    assert "| `phase` |" in public
    assert "`counters`" not in public
    assert "### status.counters" not in public
    assert "| `status.counters.nextNode` | integer |" in internal
    assert "`status.phase`" not in internal


def test_user_documentation_mentions_no_internal_status_field():
    [version] = definition()["spec"]["versions"]
    status = version["schema"]["openAPIV3Schema"]["properties"]["status"]
    internal = {path.replace("[]", "") for path, _ in crd_reference.internal_fields(status, "status")}
    files = [
        ROOT / "README.md",
        *(file for name in ("docs", "charts", "examples") for file in (ROOT / name).rglob("*")),
    ]
    texts = [
        file.read_text()
        for file in files
        if file.suffix in (".md", ".yaml", ".lua", ".py", ".sh")
        and file.name not in ("ccfnetwork-status.md", "internal-status.md", "compatibility.md", "upgrade-notes.md")
    ]
    mentioned = {path for text in texts for path in re.findall(r"status(?:\.\w+)+", re.sub(r"\[[^]\n]*\]", "", text))}
    assert "status.highWaterMark.txID" in mentioned
    assert mentioned & internal == set()


def test_a_refused_field_has_its_reason_only_in_its_row() -> None:
    rules = [{"rule": "…", "message": message} for message in ("Remove the field port. It is fixed.", "Other.")]
    shown = page(
        {"port": {"type": "integer", "description": "Not allowed. It is fixed."}}, **{"x-kubernetes-validations": rules}
    )
    assert shown.count("It is fixed.") == 1
    assert "\n- Other.\n" in shown


def test_a_common_format_is_stated_once_and_its_fields_link_to_it() -> None:
    pages = crd_reference.pages()
    assert "".join(pages.values()).count("Use a number with the unit h, m, s or ms") == 1
    assert "\n## Formats\n" in pages["ccfnetwork-spec.md"]
    assert "A [duration](ccfnetwork-spec.md#formats)." in pages["ccfbackup.md"]


def test_a_destination_links_to_the_rules_that_it_shares_with_the_source_of_a_restore() -> None:
    pages = crd_reference.pages()
    assert "".join(pages.values()).count("Workload identity requires the name of the storage account.") == 1
    assert "An archive cannot be stored on a persistentVolumeClaim." in pages["ccfarchive.md"]
    assert "(ccfnetwork-spec.md#specrestoresource)" in pages["ccfarchive.md"]
