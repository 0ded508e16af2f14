// Chooses the page by the address's fragment, and refreshes it.
import {get, LoginNeeded} from "./api.js";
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
  const lists = ["brokers", "topics", "groups", "transactions", "rebuilds", "events", "access"];
  return lists.includes(section) ? pages[section] : pages.overview;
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
    if (!isNavigation && (page === records || page === search)) return;
    const content = el("div", {}, await page(new URLSearchParams(query), name, signal));
    if (signal.aborted) return;
    errorLine.hidden = true;
    // A refresh must not take away the focus or a selection for nothing.
    const isUnchanged = content.isEqualNode(main.firstChild) || !getSelection().isCollapsed;
    const isTyping = document.activeElement.matches("main input");
    if (isNavigation || !(isUnchanged || isTyping)) main.replaceChildren(content);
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
