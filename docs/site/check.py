"""Checks the built site in Chromium: its diagrams render, and common searches find the right page first. No other host is reachable."""

import re
import shutil
import sys
import threading
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

from playwright.sync_api import Page, expect, sync_playwright

SITE = Path(__file__).resolve().parents[2] / "out" / "site"

FIRST_RESULTS = {
    "high availability": "start/concepts.html",
    "priority": "use/recipes/priority.html",
    "schedule": "use/recipes/schedule.html",
    "scheduled job": "use/recipes/schedule.html",
    "IRSA": "operate/roles.html",
    "exactly once": "use/retries.html",
    "rate-limited API": "use/recipes/rate-limit.html",
    "upgrade": "operate/upgrading.html",
    "S3 events": "use/recipes/object-events.html",
    "sqsd queue send": "reference/commands.html",
}

# The theme puts diagrams into closed shadow roots, which selectors cannot enter.
OPEN_SHADOW_ROOTS = """
const attach = Element.prototype.attachShadow;
Element.prototype.attachShadow = function (options) { return attach.call(this, { ...options, mode: "open" }); };
"""


class QuietHandler(SimpleHTTPRequestHandler):
    def log_message(self, format: str, *args: object) -> None:
        pass


def check_diagrams(page: Page, base: str) -> None:
    counts = {path.relative_to(SITE): path.read_text(encoding="utf-8").count('<pre class="mermaid">') for path in SITE.rglob("*.html")}
    assert any(counts.values()), "the site has no diagrams"
    for name, count in counts.items():
        if count > 0:
            page.goto(base + name.as_posix())
            expect(page.locator("div.mermaid svg[aria-roledescription]:not([aria-roledescription=error])")).to_have_count(count)
            print(f"ok  diagrams in {name}")


def check_searches(page: Page, base: str) -> None:
    page.goto(base)
    page.locator(".md-search__button").click()
    for query, name in FIRST_RESULTS.items():
        page.get_by_role("combobox").fill(query)
        expect(page.get_by_role("option").first).to_have_attribute("href", re.compile("^" + re.escape(base + name)))
        print(f"ok  {query!r} finds {name}")


def main() -> None:
    chromium = shutil.which("google-chrome") or shutil.which("chromium") or sys.exit("Chromium is not installed")
    # The site is served below a path, as on GitHub Pages.
    server = ThreadingHTTPServer(("127.0.0.1", 0), partial(QuietHandler, directory=str(SITE.parent)))
    threading.Thread(target=server.serve_forever, daemon=True).start()
    base = f"http://127.0.0.1:{server.server_port}/{SITE.name}/"
    expect.set_options(timeout=30_000)
    with sync_playwright() as playwright:
        page = playwright.chromium.launch(executable_path=chromium).new_page()
        page.route(lambda url: not url.startswith(base), lambda route: route.abort())
        page.add_init_script(OPEN_SHADOW_ROOTS)
        check_diagrams(page, base)
        check_searches(page, base)


if __name__ == "__main__":
    main()
