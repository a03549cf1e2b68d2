import pytest

from ccf_operator.ccf.versions.version import version_in, version_or_none


@pytest.mark.parametrize(
    ("output", "version"),
    [
        ("CCF host: ccf-7.0.0-dev7\n", "7.0.0-dev7"),
        ("ccf-7.0.0-dev5\n", "7.0.0-dev5"),
        ("CCF host: ccf-6.0.28\nPlatform: SNP\n", "6.0.28"),
        ("bank 3.11.2, built with ccf-7.0.22, for SNP", "7.0.22"),
        ("CCF host: ccf-7.0.4-12-gabc1234\n", "7.0.4-12-gabc1234"),
        ("bank 3.11.2\n", None),
        ("usage: ccf-app [--config FILE]\n", None),
        ("", None),
    ],
)
def test_ccf_version_is_extracted_from_program_output(output: str, version: str | None) -> None:
    assert version_in(output) == version_or_none(version)
    assert (version_in(output) is None) == (version is None)
