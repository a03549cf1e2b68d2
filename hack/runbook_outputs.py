"""Fills the blocks of expected output in the manual with what the code prints.

A page has the comment `<!-- output: NAME -->` on the line before a `text` block. Each module in `hack/output_examples/`
has a dictionary `EXAMPLES`, which maps such names to functions that return the output. The arguments are the pages to
fill. The default is every page. `tests` must be on the Python path.
"""

import re
import sys
from collections.abc import Callable, Iterable, Mapping
from importlib import import_module
from pathlib import Path
from textwrap import indent
from types import ModuleType

Example = Callable[[], str]

DOCS = Path(__file__).parents[1] / "docs"
_MARKER = re.compile(r"^ *<!-- output: (?P<name>.*?) -->", re.MULTILINE)
_MARKED_BLOCK = re.compile(
    r"^(?P<opening>(?P<indent> *)<!-- output: (?P<name>.*?) -->\n(?P=indent)```text\n)"
    r"(?:(?! *```).*\n)*"
    r"(?P<closing>(?P=indent)```)$",
    re.MULTILINE,
)


class OutputError(Exception):
    """A page and the examples do not fit together."""


def example_modules() -> list[ModuleType]:
    files = sorted(Path(__file__).with_name("output_examples").glob("*.py"))
    return [import_module(f"hack.output_examples.{file.stem}") for file in files]


def examples_of(modules: Iterable[ModuleType]) -> dict[str, Example]:
    """Return the examples of all modules by name."""
    examples: dict[str, Example] = {}
    for module in modules:
        if repeated := sorted(examples.keys() & module.EXAMPLES.keys()):
            raise OutputError(f"{module.__name__} repeats a name from another module: {', '.join(repeated)}")
        examples |= module.EXAMPLES
    return examples


def names_in(page: str) -> list[str]:
    """Return the names of the examples that the text of a page shows."""
    return _MARKER.findall(page)


def pages_with_output() -> list[Path]:
    return [page for page in sorted(DOCS.rglob("*.md")) if names_in(page.read_text())]


def filled(page: str, examples: Mapping[str, Example]) -> str:
    """Return the text of a page with the current output in each marked block."""
    for marker in _MARKER.finditer(page):
        if marker["name"] not in examples:
            raise OutputError(f"No module in hack/output_examples/ has the example {marker['name']}.")
        if not _MARKED_BLOCK.match(page, marker.start()):
            raise OutputError(f"A text block with the same indentation must follow the comment for {marker['name']}.")

    def with_output(block: re.Match[str]) -> str:
        lines = examples[block["name"]]().strip("\n").splitlines()
        if not lines:
            raise OutputError(f"The example {block['name']} has no output.")
        output = "".join(f"{line.rstrip()}\n" for line in lines)
        return block["opening"] + indent(output, block["indent"]) + block["closing"]

    return _MARKED_BLOCK.sub(with_output, page)


def main(files: list[str]) -> None:
    examples = examples_of(example_modules())
    for page in [Path(file) for file in files] or pages_with_output():
        page.write_text(filled(page.read_text(), examples))


if __name__ == "__main__":
    main(sys.argv[1:])
