// The console's script refreshes the page in place, and opens actions in a dialog. The node draws everything: this only
// fetches pages, and moves their elements. Templates ask for its help by attributes:
//
//   data-live    on main: fetch the page again every two seconds
//   data-keep    refreshing leaves this element as it is
//   data-dialog  on a link to an action: confirm it in the dialog
//   data-close   closes the dialog
//   data-send    on a form: post it, and stay on the page
//   data-editor  on a textarea: Ctrl+Enter sends its form; a value LINE:COLUMN places the caret
//   data-fills   on a link: it replaces the editor's text, so ask first if that was edited
//   data-copy    on a button: copy the code before it

const refreshEvery = 2000;
const answerWithin = 10_000;
const doubleClickWithin = 2000;

/** @param {string} id */
const byId = (id) => /** @type {HTMLElement} */ (document.getElementById(id));
const main = byId("main");
const dialog = /** @type {HTMLDialogElement} */ (byId("dialog"));
const live = document.getElementById("live");

/** The node wants a login. */
class LoggedOut extends Error {}

/**
 * Fetches a page. Its problem is empty if the request has succeeded.
 * @param {string} address
 * @param {RequestInit} [init]
 */
async function load(address, init) {
  let response;
  let text;
  try {
    response = await fetch(address, { headers: { Accept: "text/html" }, ...init });
    text = await response.text();
  } catch {
    throw new Error("The node does not answer.");
  }
  const isPage = response.headers.get("Content-Type")?.startsWith("text/html");
  const page = new DOMParser().parseFromString(isPage ? text : "", "text/html");
  if (page.getElementById("login")) throw new LoggedOut("Your token has ended, or was revoked.");
  const said = isPage ? page.getElementById("problem")?.textContent : text;
  return { page, problem: response.ok ? "" : said?.trim() || `The node answers with status ${response.status}.` };
}

/** @param {unknown} error */
const messageOf = (error) => (error instanceof Error ? error.message : String(error));

/** @param {HTMLFormElement} form */
const fieldsOf = (form) => new URLSearchParams([...new FormData(form)].map(([name, value]) => [name, String(value)]));

/** @param {HTMLFormElement} form */
const addressOf = (form) => form.getAttribute("action") ?? location.href;

// Morphing

/**
 * Makes a node look like a fresh one, with as few changes as it can. Nodes that stay keep their focus, their scroll
 * position and what was typed into them. Selected text does not change.
 * @param {Node} node
 * @param {Node} fresh
 */
function morph(node, fresh) {
  if (node.isEqualNode(fresh)) return;
  if (!(node instanceof Element && fresh instanceof Element)) {
    if (!isSelected(node)) node.nodeValue = fresh.nodeValue;
  } else if (!node.hasAttribute("data-keep")) {
    morphAttributes(node, fresh);
    morphChildren(node, fresh);
  }
}

/** @param {Node} node */
function isSelected(node) {
  const selection = getSelection();
  return selection?.type === "Range" && selection.containsNode(node, true);
}

/**
 * @param {Element} element
 * @param {Element} fresh
 */
function morphAttributes(element, fresh) {
  for (const name of new Set([...element.getAttributeNames(), ...fresh.getAttributeNames()])) {
    const value = fresh.getAttribute(name);
    if (name === "open" || value === element.getAttribute(name)) continue; // the visitor opens and closes details
    if (value === null) element.removeAttribute(name);
    else element.setAttribute(name, value);
  }
}

/**
 * Pairs children by their id, and those without one by their tag and order.
 * @param {Element} parent
 * @param {Element} fresh
 */
function morphChildren(parent, fresh) {
  /** @param {Node} node */
  const keyOf = (node) => `${node.nodeName}#${node instanceof Element ? node.getAttribute("id") : ""}`;
  const spare = Map.groupBy([...parent.childNodes], keyOf);
  const children = [...fresh.childNodes].map((wanted) => {
    const child = spare.get(keyOf(wanted))?.shift();
    if (child) morph(child, wanted);
    return child ?? wanted;
  });
  for (const child of [...spare.values()].flat()) child.remove();
  // An element that moves loses its focus, so the others move around it.
  const fixed = children.find((child) => child.contains(document.activeElement));
  let next = parent.firstChild;
  for (const child of children) {
    if (child === next || child === fixed) next = child.nextSibling;
    else parent.insertBefore(child, next);
  }
}

// Refreshing

let timer = 0;
let paused = false;
let shownAt = new Date();
let refreshing = new AbortController();

/** Fetches the page now, and again later while it is seen. */
async function refresh() {
  clearTimeout(timer);
  refreshing.abort();
  if (paused || document.hidden || !main.hasAttribute("data-live")) return;
  refreshing = new AbortController();
  const replaced = refreshing.signal;
  try {
    const signal = AbortSignal.any([replaced, AbortSignal.timeout(answerWithin)]);
    const { page, problem } = await load(location.href, { signal });
    const fresh = page.getElementById("main");
    if (problem || !fresh) throw new Error(problem);
    if (!live && page.getElementById("live")) location.reload(); // the first answer had no navigation
    const focused = document.activeElement;
    morph(main, fresh);
    if (focused?.id && !focused.isConnected) document.getElementById(focused.id)?.focus({ preventScroll: true });
    document.title = page.title;
    shownAt = new Date();
    showStale(null);
  } catch (error) {
    if (replaced.aborted) return;
    if (!main.querySelector(":scope > #problem") || error instanceof LoggedOut) showStale(error);
    if (error instanceof LoggedOut) return; // each try would be a refusal in the node's log
  }
  timer = setTimeout(refresh, refreshEvery);
}

/**
 * Says why the page is out of date, or with null that it is not.
 * @param {unknown} error
 */
function showStale(error) {
  const fresh = byId("stale").cloneNode();
  if (error) {
    const why = messageOf(error).replace(/\.?$/, ".");
    fresh.textContent = `${why} This page is from ${shownAt.toLocaleTimeString()}.`;
    if (error instanceof LoggedOut) {
      const href = `/console/login?${new URLSearchParams({ next: location.pathname + location.search })}`;
      fresh.appendChild(Object.assign(document.createElement("a"), { href, textContent: "Log in" }));
    } else {
      fresh.textContent += " Trying again…";
    }
  }
  morph(byId("stale"), fresh);
  showLive();
}

function showLive() {
  if (!live) return;
  const stale = byId("stale").hasChildNodes();
  live.hidden = !main.hasAttribute("data-live");
  live.textContent = paused ? "Paused" : stale ? "Stale" : "Live";
  live.className = `live ${paused ? "unknown" : stale ? "warning" : "fine"}`;
}

// Actions

/**
 * Shows a message in the corner. Good news goes by itself.
 * @param {"busy" | "fine" | "critical"} level
 * @param {string} text
 */
function toast(level, text) {
  const element = Object.assign(document.createElement("div"), { className: `toast ${level}` });
  element.innerHTML = `<svg class="icon" aria-hidden="true"><use href="#icon-${level}"/></svg>`;
  element.append(Object.assign(document.createElement("span"), { textContent: text }));
  if (level === "fine") setTimeout(() => element.remove(), 10_000);
  if (level === "critical") {
    const close = { className: "button small", textContent: "Close", onclick: () => element.remove() };
    element.append(Object.assign(document.createElement("button"), close));
  }
  return byId("toasts").appendChild(element);
}

/**
 * Opens the dialog with the proposal of a page, and returns whether it has one.
 * @param {Document} page
 */
function propose(page) {
  const form = page.getElementById("proposal");
  if (!form) return false;
  dialog.replaceChildren(form);
  dialog.showModal();
  /** @type {HTMLElement | null} */ (form.querySelector("label > *, [data-close]"))?.focus();
  return true;
}

/** @param {string} address */
async function openDialog(address) {
  const { page, problem } = await load(address);
  if (!propose(page)) throw new Error(problem);
}

let revising = new AbortController();

/**
 * Makes the text and the command of a proposal follow its fields.
 * @param {HTMLFormElement} form
 */
async function revise(form) {
  revising.abort();
  revising = new AbortController();
  const answer = await load(`${addressOf(form)}?${fieldsOf(form)}`, { signal: revising.signal }).catch(() => null);
  const fresh = answer?.page.getElementById("proposal");
  if (fresh) morph(form, fresh);
}

let sentAt = Number.NEGATIVE_INFINITY;

/**
 * Posts a form. The dialog closes meanwhile, so that the page shows the change as it happens.
 * @param {HTMLFormElement} form
 */
async function send(form) {
  const title = (form.querySelector("h2") ?? form.querySelector("button"))?.textContent?.trim();
  const waiting = toast("busy", `${title}…`);
  dialog.close();
  sentAt = performance.now();
  try {
    const { page, problem } = await load(addressOf(form), { method: "POST", body: fieldsOf(form) });
    const outcome = page.getElementById("outcome")?.textContent;
    if (outcome) toast("fine", outcome);
    else if (problem && (dialog.open || !propose(page))) toast("critical", `${title}: ${problem}`);
  } catch (error) {
    toast("critical", `${title}: ${messageOf(error)} Check whether it took effect.`);
  }
  waiting.remove();
  await refresh();
}

/** @param {Element} button */
async function copy(button) {
  const code = button.previousElementSibling;
  if (!code) return;
  getSelection()?.selectAllChildren(code);
  if (!navigator.clipboard) throw new Error("Without https, the page can't copy. The command is selected for you.");
  await navigator.clipboard.writeText(code.textContent ?? "");
  button.textContent = "Copied";
}

/** @param {unknown} error */
const report = (error) => toast("critical", messageOf(error));

document.addEventListener("click", (event) => {
  const target = event.target instanceof Element ? event.target.closest("a, button") : null;
  if (!target || event.ctrlKey || event.metaKey || event.shiftKey) return;
  if (event.detail > 1 && performance.now() - sentAt < doubleClickWithin) {
    event.preventDefault(); // the first click has closed the dialog, and this one has hit what lay behind it
  } else if (target instanceof HTMLAnchorElement && target.hasAttribute("data-dialog")) {
    event.preventDefault();
    openDialog(target.href).catch(report);
  } else if (target.hasAttribute("data-close") && dialog.open) {
    event.preventDefault();
    dialog.close();
  } else if (target.hasAttribute("data-copy")) {
    copy(target).catch(report);
  } else if (target === live) {
    paused = !paused;
    showLive();
    refresh();
  }
});

document.addEventListener("input", ({ target }) => {
  const form = target instanceof Element ? target.closest("form#proposal") : null;
  if (form instanceof HTMLFormElement) revise(form);
});

document.addEventListener("submit", (event) => {
  const form = event.target;
  if (form instanceof HTMLFormElement && addressOf(form).endsWith("/logout")) sessionStorage.removeItem(draftKey);
  if (form instanceof HTMLFormElement && (dialog.contains(form) || form.hasAttribute("data-send"))) {
    event.preventDefault();
    send(form);
  }
});

// The editor

const draftKey = "draft";

/**
 * Keeps what is typed: in the history entry for going back, and in the tab's storage for an editor that opens empty.
 * Writing the entry also turns a POST into a GET, so going back sends no form again.
 * @param {HTMLTextAreaElement} editor
 */
function keepDraft(editor) {
  const kept = history.state?.draft ?? (editor.defaultValue ? null : sessionStorage.getItem(draftKey));
  if (typeof kept === "string") editor.value = kept;
  const remember = () => history.replaceState({ draft: editor.value }, "", location.href);
  remember();
  editor.addEventListener("change", remember);
  editor.addEventListener("input", () => sessionStorage.setItem(draftKey, editor.value));
  editor.form?.addEventListener("submit", remember);
  for (const link of document.querySelectorAll("a[data-fills]")) {
    link.addEventListener("click", (event) => {
      const typed = editor.value.trim() && editor.value === sessionStorage.getItem(draftKey);
      if (typed && !confirm("Replace your text? Going back restores it.")) event.preventDefault();
    });
  }
}

/** @param {HTMLTextAreaElement} editor */
function edit(editor) {
  keepDraft(editor);
  for (const mark of document.querySelectorAll(".excerpt mark")) {
    const excerpt = mark.closest("pre");
    if (!excerpt) continue;
    excerpt.scrollLeft = mark.getBoundingClientRect().left - excerpt.getBoundingClientRect().left - excerpt.clientWidth / 2;
  }
  editor.addEventListener("keydown", (event) => {
    if (event.key === "Enter" && (event.ctrlKey || event.metaKey)) editor.form?.requestSubmit();
  });
  const [line, column] = (editor.dataset.editor ?? "").split(":").map(Number);
  if (!line || !column) return;
  const lines = editor.value.split("\n", line);
  const before = [...(lines.pop() ?? "")].slice(0, column - 1).join(""); // columns count code points
  const caret = [...lines, before].join("\n").length;
  editor.setSelectionRange(caret, caret);
}

for (const editor of document.querySelectorAll("textarea")) if (editor.hasAttribute("data-editor")) edit(editor);

// Leaving the page would cancel an action that is under way.
addEventListener("beforeunload", (event) => {
  if (document.querySelector(".toast.busy")) event.preventDefault();
});

document.addEventListener("visibilitychange", refresh);
showLive();
timer = setTimeout(refresh, refreshEvery);
