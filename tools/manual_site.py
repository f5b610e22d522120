"""Hooks of MkDocs (mkdocs.yml) that make a site of the Markdown as it is written for a repository browser.

The site is laid out like the repository, so links among the pages hold as they are. Each other file or folder that a
page links to gets a page under source/. The navigation is read from the tables of the front pages. The index for the
search is a script, because a page that is opened from the file system may not fetch data.
"""

import json
import os
import posixpath
import re
import textwrap
from collections.abc import Callable
from pathlib import Path
from typing import Any

from mkdocs.structure.files import File, Files
from mkdocs.structure.nav import log as navigation_log

SOURCE = Path(__file__).resolve().parent.parent
BOOKS = {"Database": "docs/database.md", "Library": "docs/library/README.md",
         "Laboratory": "docs/laboratory/README.md", "Project": "docs/README.md"}
LINK = re.compile(r"\]\((?!https?:|#)([^)#\s]+)")
FENCED = re.compile(r"(?ms)(^```.*?^```$)")
ITEM = r"(?:[-*]|\d+\.) "
SHOWN_AS_THEY_ARE = (".md", ".svg", ".png")


def read(name: str) -> str:
    return (SOURCE / name).read_text(encoding="utf-8")


def in_prose(change: Callable[[str], str], text: str) -> str:
    return "".join(part if at % 2 else change(part) for at, part in enumerate(FENCED.split(text)))


def resolved(page: str, link: str) -> str:
    return posixpath.normpath(posixpath.join(posixpath.dirname(page), link))


def contents(front: str) -> list[Any]:
    """The front page, and under each of its headings the pages with which the rows of a table begin."""
    parts: list[Any] = [{"Overview": front}]
    for section in re.split(r"(?m)^## ", read(front))[1:]:
        rows = [{title: resolved(front, link)} for title, link in re.findall(r"(?m)^\| \[(.+?)\]\((.+?)\) \|", section)]
        if rows:
            parts.append({section.partition("\n")[0]: rows})
    return parts


def linked_sources(pages: list[str]) -> list[str]:
    names = {resolved(page, link) for page in pages for link in LINK.findall(FENCED.sub("", read(page)))}
    names |= {path.relative_to(SOURCE).as_posix() for name in names for path in (SOURCE / name).rglob("*")}
    return sorted(name for name in names if not name.endswith(SHOWN_AS_THEY_ARE))


def slug(heading: str, separator: str) -> str:
    """As repository browsers make it."""
    return re.sub(r"[^\w -]", "", heading.lower()).replace(" ", separator)


def on_config(config: Any) -> None:
    # It would list the hundreds of pages under source/ as missing from the navigation.
    navigation_log.setLevel("WARNING")
    config.nav = [{title: contents(front)} for title, front in BOOKS.items()]
    config.mdx_configs["toc"]["slugify"] = slug


def on_files(files: Files, config: Any) -> Files:
    paths = [*SOURCE.glob("*.md"), *SOURCE.glob("docs/**/*"), *SOURCE.glob("exercises/*/*.md")]
    names = sorted(path.relative_to(SOURCE).as_posix() for path in paths if path.suffix in SHOWN_AS_THEY_ARE)
    names += [f"source/{name}.md" for name in linked_sources([name for name in names if name.endswith(".md")])]
    theme = [file for file in files if file.src_uri in ("manual.css", "manual.js", "search.js", "search/lunr.js")]
    return Files(theme + [File(name, str(SOURCE), config.site_dir, False) for name in names])


def on_page_read_source(page: Any, config: Any) -> str | None:
    if not page.file.src_uri.startswith("source/"):
        return None
    name = page.file.src_uri.removeprefix("source/").removesuffix(".md")
    if (SOURCE / name).is_dir():
        folder = posixpath.basename(name)
        return f"# `{name}`\n\n" + "".join(f"- [`{each}`]({folder}/{each}.md)\n"
                                           for each in sorted(os.listdir(SOURCE / name))
                                           if not each.endswith(SHOWN_AS_THEY_ARE))
    return f"# `{name}`\n\n``````\n{read(name)}\n``````\n"


def on_page_markdown(markdown: str, page: Any, config: Any, files: Files) -> str:
    own = page.file.src_uri

    def relink(link: re.Match[str]) -> str:
        if link[1].endswith(SHOWN_AS_THEY_ARE):
            return link[0]
        return "](" + posixpath.relpath(f"source/{resolved(own, link[1])}.md", posixpath.dirname(own) or ".")

    def adapt(text: str) -> str:
        # Unlike repository browsers, Python-Markdown wants four spaces within an item, and an empty line before a list.
        text = re.sub(r"(?m)^ {2,3}(?=\S)", "    ", text)
        text = re.sub(rf"(?m)^(?!{ITEM})(\S.*:\n)(?={ITEM})", r"\1\n", text)
        return LINK.sub(relink, text)

    if own.startswith("source/"):
        return markdown
    # It knows no fenced block within an item either.
    markdown = re.sub(r"(?ms)^ +```.*?^ +```$", lambda block: f"\n{textwrap.dedent(block[0])}\n", markdown)
    return in_prose(adapt, markdown)


def on_page_content(html: str, page: Any, config: Any, files: Files) -> str:
    """A wide table scrolls by itself. In a cell's code, Python-Markdown keeps the backslash that escapes a bar."""
    return re.sub(r"(?s)<table>.*?</table>",
                  lambda table: '<div class="table">' + table[0].replace("\\|", "|") + "</div>", html)


def on_post_build(config: Any) -> None:
    books = {File(name, "", "", False).url: title for title, front in BOOKS.items()
             for name in re.findall(r'"([^"]+\.md)"', json.dumps(contents(front)))}
    index = Path(config.site_dir) / "search/search_index.json"
    entries = json.loads(index.read_text(encoding="utf-8"))["docs"]
    titles = {entry["location"]: entry["title"] for entry in entries}
    sections = [{**entry, "page": titles[page], "book": books[page]} for entry in entries
                for page, _, anchor in [entry["location"].partition("#")] if anchor and page in books]
    index.with_name("sections.js").write_text(f"const SECTIONS = {json.dumps(sections)};\n", encoding="utf-8")
    index.unlink()
