// Protects the input of forms. The server does not depend on this script.
"use strict";

// The second click of a double click would abandon the response to the first, which may have a secret that is shown only once.
addEventListener("click", (e) => e.detail > 1 && e.target.closest("button") && e.preventDefault());

// A form that edits stored values submits its initial values too, and the server saves the differences. After Back, a browser would restore
// old texts beside new initial values, and so undo other people's changes. Such a form therefore has autocomplete="off". Its edits are
// restored here, if its initial values are the same and the tab has completed no action since.
if (document.querySelector(".notice[role=status]")) sessionStorage.lastAction = Date.now();

for (const [index, form] of document.querySelectorAll('form[autocomplete="off"]').entries()) {
  const fields = [...form.querySelectorAll("input, select, textarea")].filter((e) => e.name !== "once");
  const property = (e) => (e.type === "checkbox" ? "checked" : "value");
  const read = () => fields.map((e) => e[property(e)]);
  const initial = JSON.stringify(read());
  const key = "draft-" + index;

  const draft = history.state?.[key];
  if (draft?.initial === initial && draft.at > (sessionStorage.lastAction ?? 0))
    fields.forEach((e, i) => (e[property(e)] = draft.values[i]));
  form.addEventListener("input", () => history.replaceState({ ...history.state, [key]: { initial, values: read(), at: Date.now() } }, ""));
  addEventListener("pageshow", (e) => e.persisted && location.reload()); // a page from the browser's cache has old initial values
}
