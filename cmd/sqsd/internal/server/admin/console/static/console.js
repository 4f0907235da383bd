// Refreshes the elements marked data-live. It refetches the page and patches the differences in place, which preserves focus, selected text
// and open details. Live elements contain no fields that the user edits. Each refresh replaces their hidden ones, such as the token "once".
"use strict";

const every = 2000; // ms

// patch updates an element to match a fresh one. It matches children by id, or else by position.
function patch(old, fresh) {
  for (const { name, value } of [...fresh.attributes])
    if (old.getAttribute(name) !== value) old.setAttribute(name, value);
  for (const { name } of [...old.attributes])
    if (!fresh.hasAttribute(name) && !(name === "open" && old.matches("details"))) old.removeAttribute(name);
  dropMissing(old, fresh);
  let at = old.firstChild;
  for (const child of [...fresh.childNodes]) {
    while (at?.classList?.contains("gone")) at = at.nextSibling;
    const same = child.id ? [...old.children].find((e) => e.id === child.id) : at;
    if (!same || same.nodeName !== child.nodeName || (same.id || "") !== (child.id || "")) {
      old.insertBefore(document.importNode(child, true), at);
      continue;
    }
    if (same !== at) old.insertBefore(same, at);
    else at = at.nextSibling;
    if (same.nodeType === Node.ELEMENT_NODE) patch(same, child);
    else if (same.nodeValue !== child.nodeValue) same.nodeValue = child.nodeValue;
  }
  while (at) {
    const next = at.nextSibling;
    if (!at.classList?.contains("gone")) at.remove();
    at = next;
  }
}

// dropMissing removes children whose id is not in the fresh element. One that the user has expanded stays, marked as gone.
function dropMissing(old, fresh) {
  const ids = new Set([...fresh.children].map((e) => e.id));
  for (const e of [...old.children]) {
    if (!e.id || ids.has(e.id)) continue;
    if (e.querySelector(":scope > details[open]")) e.classList.add("gone");
    else e.remove();
  }
}

// Show a confirmation only once.
const here = new URL(location.href);
if (here.searchParams.has("done")) {
  here.searchParams.delete("done");
  history.replaceState(null, "", here);
}

// fetchPage returns the page as it is now, and what to tell the user if that is another page than the open one.
async function fetchPage() {
  try {
    const response = await fetch(location.href, { headers: { "Sqsd-Refresh": "1" }, signal: AbortSignal.timeout(5000) });
    const page = new DOMParser().parseFromString(await response.text(), "text/html");
    if (page.getElementById("login")) return { why: "The session has ended. Log in in another tab to keep this page." };
    return { page, why: page.getElementById("problem")?.textContent ?? `The response had status ${response.status}.` };
  } catch {
    return { why: "This node is not responding." };
  }
}

// refresh updates the live elements. One that the response lacks is stale, whatever the reason, and the page then says so.
async function refresh() {
  const { page, why } = await fetchPage();
  for (const part of document.querySelectorAll("[data-live]")) {
    const fresh = page?.getElementById(part.id);
    if (fresh) patch(part, fresh);
    part.classList.toggle("stale", !fresh);
  }

  const banner = document.getElementById("stale");
  const time = document.getElementById("time");
  banner.hidden = !document.querySelector(".stale");
  if (banner.hidden) time.textContent = page.getElementById("time").textContent;
  const text = banner.hidden ? "" : `This page is out of date: it shows the state at ${time.textContent}. ${why}`;
  if (banner.textContent !== text) banner.textContent = text; // a screen reader announces each change
}

async function live() {
  if (!document.hidden) await refresh();
  setTimeout(live, every);
}

if (document.querySelector("[data-live]:not(#trouble)")) {
  setTimeout(live, every);
  document.addEventListener("visibilitychange", () => document.hidden || refresh());
}
