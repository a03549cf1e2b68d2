"""What the journey needs from a GitOps tool."""

from abc import ABC, abstractmethod
from contextlib import AbstractContextManager, nullcontext
from dataclasses import dataclass
from enum import StrEnum
from pathlib import Path
from typing import ClassVar

from e2e.gitops.repository import Repository
from e2e.harness.kubectl import Kubectl, Object


class App(StrEnum):
    """A part of the repository that the tool syncs. The value is also the namespace of its objects."""

    OPERATOR = "ccf-operator"
    NETWORK = "bank"


@dataclass(frozen=True)
class Report:
    """The tool's own status of an app."""

    revision: str
    """The hash of the last commit that the tool compared or tried to apply."""
    synced: bool
    healthy: bool
    message: str
    """Includes the API server's error if the tool could not apply or prune an object."""


@dataclass
class Tool(ABC):
    """A GitOps tool that follows `repository`, with pruning and self-heal on. It keeps its files in `directory`."""

    kubectl: Kubectl
    repository: Repository
    directory: Path

    example: ClassVar[str]
    """The directory in examples/. `repository.copy_example` describes its layout."""

    @abstractmethod
    def running(self) -> AbstractContextManager[None]:
        """Install and start the tool. Afterwards, remove it and its own objects, but not what it has deployed."""

    @abstractmethod
    def bootstrap(self) -> None:
        """Point the tool at the repository, as the example's README does."""

    @abstractmethod
    def refresh(self, app: App) -> None:
        """Make the tool fetch the last commit and reconcile the app now, instead of after its polling interval."""

    @abstractmethod
    def report(self, app: App) -> Report:
        """Return the app's status. The journey polls this, and retries after an exception."""

    @abstractmethod
    def drift(self, app: App) -> list[str]:
        """Make the tool compare a healthy app with Git again, and return the differences that it finds."""

    @abstractmethod
    def suspended(self) -> AbstractContextManager[None]:
        """Keep the tool from syncing the network during the block, without a commit."""

    @abstractmethod
    def set_chart_values(self, values: Object) -> None:
        """Set top-level values of the operator's chart in the work tree. The journey commits them."""

    @abstractmethod
    def forcing(self) -> AbstractContextManager[None]:
        """During the block, make the tool delete and recreate the CCFNetwork if it cannot apply the next commit.

        This may edit the work tree. The journey commits both in the block and after it.
        """

    def rendering_every_commit(self) -> AbstractContextManager[None]:
        """During the block, render the chart even for a commit that does not change it. This may edit the work tree."""
        return nullcontext()
