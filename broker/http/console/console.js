// Chooses the page by the address's fragment, and refreshes it.
import {get, LoginNeeded} from "./api.js";
import {backups} from "./backups.js";
import {links, oneLink} from "./links.js";
import {runbook} from "./health.js";
import {loginForm, showUser} from "./login.js";
import * as pages from "./pages.js";
import {queue, queues} from "./queues.js";
import {records} from "./records.js";
import {search} from "./search.js";
import {badge, el, pause} from "./ui.js";

const REFRESH_MS = 2000;
const main = document.querySelector("main");
const errorLine = document.querySelector("#error");

function pageFor(section, name, view) {
  if (section === "topics" && name) return view === "records" ? records : view === "search" ? search : pages.topic;
  if (section === "groups" && name) return pages.group;
  if (section === "queues") return name ? queue : queues;
  if (section === "runbooks" && name) return runbook;
  if (section === "backups") return backups;
  if (section === "links") return name ? oneLink : links;
  const lists = ["brokers", "topics", "defaults", "groups", "transactions", "rebuilds", "connections", "events", "access"];
  return lists.includes(section) ? pages[section] : pages.overview;
}

function replaceKeepingFocus(content) {
  const {name, type, selectionStart, selectionEnd} = document.activeElement;
  main.replaceChildren(content);
  const filter = type === "search" ? main.querySelector(`[name=${name}]`) : null;
  filter?.focus({preventScroll: true});
  filter?.setSelectionRange(selectionStart, selectionEnd);
}

let visit = new AbortController();

async function show(isNavigation) {
  if (isNavigation) {
    visit.abort();
    visit = new AbortController();
  }
  const {signal} = visit;
  const [path, query] = location.hash.slice(2).split("?");
  try {
    const [section, name, view] = path.split("/").map(decodeURIComponent);
    for (const item of document.querySelectorAll("nav a")) {
      item.ariaCurrent = item.hash === `#/${section}` ? "page" : null;
    }
    const page = pageFor(section, name, view);
    // The backups page lists the archive, which providers charge for.
    if (!isNavigation && [records, search, runbook, backups].includes(page)) return;
    const content = el("div", {}, await page(new URLSearchParams(query), name, signal));
    if (signal.aborted) return;
    errorLine.hidden = true;
    // A refresh must not take away the focus or a selection for nothing.
    const isUnchanged = content.isEqualNode(main.firstChild) || !getSelection().isCollapsed;
    if (isNavigation || !isUnchanged) replaceKeepingFocus(content);
  } catch (error) {
    if (signal.aborted) return;
    if (error instanceof LoginNeeded) {
      errorLine.hidden = true;
      if (!document.querySelector("#login")) main.replaceChildren(loginForm());
      return;
    }
    if (!location.hash && error.code === "denied") return location.replace("#/topics");
    if (isNavigation || error.code === "denied") main.replaceChildren();
    errorLine.textContent = `Cannot load this page: ${error.message}`;
    errorLine.hidden = false;
  }
}

async function showHealth() {
  const state = await get("health").then(health => health.state,
    error => error instanceof LoginNeeded || error.code === "denied" ? null : "unreachable");
  document.querySelector("#health").replaceChildren(state ? badge(state) : "");
}

addEventListener("hashchange", () => show(true));
showUser();
await Promise.all([show(true), showHealth()]);
for (;;) {
  await pause(REFRESH_MS);
  if (!document.hidden && !document.querySelector("#login")) await Promise.all([show(false), showHealth()]);
}
