import pytest

from e2e.demo.manifests import image_values


@pytest.mark.parametrize(
    ("image", "values"),
    [
        ("registry.invalid:5000/operator:1", {"repository": "registry.invalid:5000/operator", "tag": "1"}),
        ("operator@sha256:ab", {"repository": "operator", "digest": "sha256:ab"}),
        ("operator:1@sha256:ab", {"repository": "operator:1", "digest": "sha256:ab"}),
    ],
)
def test_image_reference_is_split_into_repository_and_tag_or_digest(image, values) -> None:
    assert image_values(image) == values
