"""How a version of CCF is chosen for a cluster and for the tests' own kubelets."""

import subprocess

import pytest

from e2e.harness import environment
from integration.world.images import command, program
from simulator.versions import DEFAULT, Version


@pytest.fixture
def built(monkeypatch: pytest.MonkeyPatch) -> list[list[str]]:
    """Records the image build commands instead of running them."""
    commands: list[list[str]] = []

    def run(command: list[str]) -> str:
        if "build" in command:
            commands.append(command[command.index("build") + 1 :])
        return f"docker.io/local/{command[-1]}"

    monkeypatch.setattr(environment, "_output", run)
    return commands


def test_simulator_image_is_tagged_with_its_ccf_version(built: list[list[str]]) -> None:
    assert environment.simulator_image("7.0.22") == "docker.io/local/ccf-simulator:7.0.22"
    [[name, *_, option, argument]] = built
    assert (name, option, argument) == ("ccf-simulator:7.0.22", "--build-arg", "CCF_VERSION=7.0.22")


@pytest.mark.parametrize("version", [None, ""])
def test_without_a_version_the_image_is_the_default_one(built: list[list[str]], version: str | None) -> None:
    assert environment.simulator_image(version) == "docker.io/local/ccf-simulator:e2e"
    assert "--build-arg" not in built[0]
    assert f"ARG CCF_VERSION={DEFAULT}\n" in (environment.ROOT / "tests/simulator/Dockerfile").read_text()


@pytest.mark.parametrize(
    ("image", "asked", "played"),
    [
        ("registry.example/ccf-app:7.0.0", None, str(DEFAULT)),
        ("registry.example/ccf-app:7.0.0", "", str(DEFAULT)),
        ("registry.example/ccf-app:7.0.0", "7.0.22", "7.0.22"),
        ("docker.io/local/ccf-simulator:6.0.28", None, "6.0.28"),
        ("ccf-simulator:7.0.13", "7.0.22", "7.0.13"),
    ],
)
def test_simulated_version_comes_from_the_image_tag_or_else_the_environment(
    image: str, asked: str | None, played: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.delenv("CCF_VERSION", raising=False)
    if asked is not None:
        monkeypatch.setenv("CCF_VERSION", asked)
    assert program(image).version == Version.parse(played)


def test_command_of_an_image_prints_its_version() -> None:
    asked = command("ccf-simulator:7.0.13", "--version", "--config", "unused.json")
    result = subprocess.run(asked, env={}, capture_output=True, text=True, check=True)
    assert "ccf-7.0.13\n" in result.stdout
