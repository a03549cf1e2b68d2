import hashlib

import pytest
import yaml

from hack import install_manifest, release


def test_the_release_contains_install_yaml_with_the_chosen_image(tmp_path, monkeypatch) -> None:
    for slow in ("image", "plugin", "bill_of_materials"):
        monkeypatch.setattr(release, slow, lambda *_: b"")
    image = "example.test:5000/operator@sha256:" + "a" * 64
    monkeypatch.setenv("OPERATOR_IMAGE", image)
    release.main(tmp_path)
    content = (tmp_path / "install.yaml").read_bytes()
    assert f"{hashlib.sha256(content).hexdigest()}  install.yaml\n" in (tmp_path / "SHA256SUMS").read_text()
    assert b"helm.sh" not in content
    objects = list(yaml.load_all(content, yaml.CSafeLoader))
    assert [one["kind"] for one in objects[:6]] == ["Namespace", *["CustomResourceDefinition"] * 5]
    [deployment] = (one for one in objects if one["kind"] == "Deployment")
    [container] = deployment["spec"]["template"]["spec"]["containers"]
    assert container["image"] == image
    assert {"name": "CCF_OPERATOR_IMAGE", "value": image} in container["env"]


@pytest.mark.parametrize("image", ["operator", "example.test:5000/operator", "a b:1", "operator:1\nkind: Pod"])
def test_an_invalid_image_keeps_the_previous_release(image, tmp_path, monkeypatch) -> None:
    (tmp_path / "previous").touch()
    monkeypatch.setenv("OPERATOR_IMAGE", image)
    with pytest.raises(SystemExit, match="OPERATOR_IMAGE"):
        release.main(tmp_path)
    assert (tmp_path / "previous").exists()


def test_default_image_repository_matches_the_charts() -> None:
    for chart in release.CHARTS:
        values = yaml.safe_load((chart / "values.yaml").read_text())
        assert values["image"]["repository"] == install_manifest.REPOSITORY
