"""Fails if the package in src breaks the public API of a release. The argument is the release's src directory."""

import sys
from pathlib import Path

import griffe


def breaking_changes(released: Path, current: Path) -> list[str]:
    old, new = (griffe.load("sqsd", search_paths=[src], try_relative_path=False) for src in (released, current))
    # An attribute's "value" is the source text of its assignment, which callers do not depend on.
    return [b.explain() for b in griffe.find_breaking_changes(old, new) if b.kind is not griffe.BreakageKind.ATTRIBUTE_CHANGED_VALUE]


if __name__ == "__main__":
    sys.exit("\n".join(breaking_changes(Path(sys.argv[1]), Path(__file__).parent / "src")) or None)
