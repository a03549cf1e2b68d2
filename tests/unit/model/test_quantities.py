import pytest

from ccf_operator.model.quantities import readable_size, to_bytes


@pytest.mark.parametrize(
    ("quantity", "size"),
    [
        ("10Gi", 10 * 2**30),
        ("10G", 10**10),
        ("1.5Ki", 1536),
        ("1500m", 2),
        ("7", 7),
        ("", None),
        ("12e6", 12_000_000),
        ("10 Gi", None),
    ],
)
def test_quantity_is_converted_to_bytes_or_none_if_unsupported(quantity: str, size: int | None) -> None:
    assert to_bytes(quantity) == size


@pytest.mark.parametrize(
    ("size", "text"), [(0, "0 B"), (1023, "1023 B"), (1536, "1.5 KiB"), (10 * 2**30, "10.0 GiB"), (2**29, "512 MiB")]
)
def test_size_is_formatted_with_binary_units(size: int, text: str) -> None:
    assert readable_size(size) == text
