"""The plugin and the real kubectl get the same values from a manifest."""

import json
import subprocess

import pytest

from ccf_operator.cli.arguments.manifest_file import read_objects
from ccf_operator.cli.display.formatting import Format
from ccf_operator.cli.display.output import write

SCALARS = (
    "y N Yes oN OFF ~ Null 1e3 1E-2 3.0 .5 -.5 1. 1e999 0o17 017 089 0X1f -0b11 1_000 1__0 _1 +1 12:30 2024-01-01 = "
    "1.2.3 500m inf -inf 0x 1234e56 99999999999999999999999 <<"
)
HEAD = "apiVersion: ccf.dev/v1alpha1\nkind: CCFNetwork\nmetadata: {name: bank}\n"
SPECS = {
    "scalars": "".join(f"\n- {one}\n- '{one}'" for one in SCALARS.split()),
    "tabs": "\t# comment\n  a:\t1\t# comment\n  b: x\ty\t\n  c: [1,\t2]\n  pods:\n",
    "keys": " {y: a, 1: b, 0x10: c, d: 1, d: 2, '<<': e}",
    "tags": " [!!str 1, !!int '2', !!float 3, !!binary aGk=, !other 4]",
    "anchors": " [&a {k: 1}, &b {k: 2}, {k: 3, <<: *a}, {<<: *a, k: 3}, {<<: [*a, *b]}, &a 5, *a]",
}


@pytest.mark.parametrize("spec", SPECS.values(), ids=SPECS)
def test_manifests_are_read_and_written_with_the_values_of_kubectl(spec, personal_environment, tmp_path, capsys):
    file = tmp_path / "bank.yaml"

    def read_by_kubectl(text):
        file.write_text(text)
        command = ["kubectl", "label", "--local", "--filename", file, "--output", "json", "a=b"]
        return json.loads(subprocess.check_output(command, env=personal_environment))["spec"]

    expected = read_by_kubectl(f"{HEAD}spec:{spec}")
    [network] = read_objects(file)
    assert json.dumps(network["spec"], sort_keys=True) == json.dumps(expected, sort_keys=True)
    write(network, Format.YAML)
    assert read_by_kubectl(capsys.readouterr().out) == expected
