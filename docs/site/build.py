"""Builds the manual's site in out/site. A broken link or anchor fails the build.

The site is self-contained: a file of the repository that a page links to becomes a page below source/.
"""

import json
import os
import re
import shutil
import subprocess
import sys
import tarfile
import tempfile
from pathlib import Path

MERMAID = "@mermaid-js/tiny@12.4.0"

HERE = Path(__file__).resolve().parent
DOCS = HERE.parent
ROOT = DOCS.parent
INDEX = DOCS / "README.md"
SITE = ROOT / "out" / "site"

# Code comes first, so that text in it that looks like a link matches without a target.
LINK = re.compile(r"(?s:```.*?```)|`[^`]*`|\]\((?P<target>[^)\s#:]+)(?=[#)])")
UNSEARCHED = "---\nsearch:\n  exclude: true\n---\n\n"
WIDE = "---\nhide: [navigation]\n---\n\n"
WIDE_PAGES = (DOCS / "reference/commands.md", DOCS / "reference/performance.md")


def output(*command: str | Path, cwd: Path = ROOT) -> str:
    return subprocess.run(command, cwd=cwd, check=True, stdout=subprocess.PIPE, encoding="utf-8").stdout


def is_manual(path: Path) -> bool:
    return path.suffix == ".md" and path.is_relative_to(DOCS)


def site_path(path: Path) -> Path:
    """Returns where a file or directory of the repository goes in the site's sources."""
    if is_manual(path):
        return path.relative_to(DOCS)
    visible = Path("source", *(part.lstrip(".") for part in path.relative_to(ROOT).parts))  # Zensical skips hidden directories
    return visible if path.suffix in (".md", ".png") else Path(f"{visible}.md")


def markdown(path: Path) -> str:
    """Returns the page for a file or directory."""
    name = path.relative_to(ROOT).as_posix()
    if path.is_dir():
        return f"# {name}\n\n```text\n{output('git', 'ls-files', cwd=path)}```\n"
    text = path.read_text(encoding="utf-8")
    if path.suffix != ".md":
        return f"# {name}\n\n````{path.suffix[1:] or 'text'}\n{text}````\n"
    if path in WIDE_PAGES:
        return WIDE + text
    return text


def relink(text: str, page: Path, linked: list[Path]) -> str:
    """Points a page's relative links at the site's files, and appends their targets to linked."""

    def replace(match: re.Match[str]) -> str:
        if not match["target"]:
            return match[0]
        target = (page.parent / match["target"]).resolve()
        if not target.exists():
            sys.exit(f"{page} links to {match['target']}, which does not exist")
        linked.append(target)
        return "](" + os.path.relpath(site_path(target), site_path(page).parent)

    return LINK.sub(replace, text)


def stage(sources: Path) -> None:
    """Writes the index and everything that it leads to."""
    pending = [INDEX]
    while pending:
        path = pending.pop()
        staged = sources / site_path(path)
        if staged.exists():
            continue
        staged.parent.mkdir(parents=True, exist_ok=True)
        if path.suffix == ".png":
            shutil.copy(path, staged)
            continue
        text = markdown(path)
        if path.suffix == ".md":
            text = relink(text, path, pending)
        if "```mermaid" in text:  # the theme loads Mermaid from a CDN unless the page already has it
            text += f'\n<script src="{os.path.relpath(sources / "mermaid.js", staged.parent)}"></script>\n'
        if path == INDEX or not is_manual(path):
            text = UNSEARCHED + text
        staged.write_text(text, encoding="utf-8")


def navigation() -> list[object]:
    """Returns a section for each heading of the index, with the pages that it links to."""
    sections: list[object] = [{"Contents": INDEX.name}]
    for section in INDEX.read_text(encoding="utf-8").split("\n## ")[1:]:
        pages: list[Path] = []
        relink(section, INDEX, pages)
        sections.append({section.partition("\n")[0]: [site_path(page).as_posix() for page in dict.fromkeys(pages)]})
    return sections


def download_mermaid(work: Path, sources: Path) -> None:
    with tarfile.open(work / output("npm", "pack", "--silent", MERMAID, cwd=work).strip()) as package:
        for member, name in ("dist/mermaid.tiny.js", "mermaid.js"), ("LICENSE", "mermaid-license.txt"):
            content = package.extractfile(f"package/{member}")
            assert content is not None
            (sources / name).write_bytes(content.read())


def demote_internals(index_file: Path) -> None:
    """Ranks internals/ lower in the search. Zensical has no weights for pages, but prefers titles that match at an earlier word."""
    index = json.loads(index_file.read_text(encoding="utf-8"))
    for item in index["items"]:
        if item["location"].startswith("internals/"):
            item["title"] = f"Internals: {item['title']}"
    index_file.write_text(json.dumps(index, separators=(",", ":")), encoding="utf-8")


def main() -> None:
    with tempfile.TemporaryDirectory() as directory:
        work = Path(directory)
        stage(work / "docs")
        download_mermaid(work, work / "docs")
        shutil.copy(HERE / "site.css", work / "docs")
        settings = (HERE / "zensical.yml").read_text(encoding="utf-8")
        (work / "mkdocs.yml").write_text(f"{settings}nav: {json.dumps(navigation())}\n", encoding="utf-8")
        if subprocess.run([sys.executable, "-m", "zensical", "build", "--strict"], cwd=work, check=False).returncode != 0:
            sys.exit(1)
        demote_internals(work / "site" / "search.json")
        shutil.rmtree(SITE, ignore_errors=True)
        (work / "site" / "404.html").unlink()  # its links are absolute, and the site's URL is unknown
        shutil.copytree(work / "site", SITE)


if __name__ == "__main__":
    main()
