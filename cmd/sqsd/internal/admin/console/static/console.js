// Refreshes the elements marked data-live. It refetches the page and patches the differences in place, which preserves focus, selected text
// and open details. Live elements contain no form fields other than buttons.
"use strict";

const every = 2000; // ms
let seen = new Date(); // time of the last successful refresh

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

async function refresh() {
  const silent = document.getElementById("silent");
  try {
    const response = await fetch(location.href, { signal: AbortSignal.timeout(5000) });
    if (response.redirected) return location.reload(); // the session has expired
    const page = new DOMParser().parseFromString(await response.text(), "text/html");
    for (const part of document.querySelectorAll("[data-live]")) {
      const fresh = page.getElementById(part.id);
      if (fresh) patch(part, fresh);
    }
    seen = new Date();
    silent.hidden = true;
  } catch {
    silent.querySelector("span").textContent = seen.toLocaleTimeString();
    silent.hidden = false;
  }
}

async function live() {
  if (!document.hidden) await refresh();
  setTimeout(live, every);
}

if (document.querySelector("[data-live]:not(#trouble)")) {
  setTimeout(live, every);
  document.addEventListener("visibilitychange", () => document.hidden || refresh());
}
