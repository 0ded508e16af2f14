// Chooses the page by the address's fragment, and refreshes it.
import {get, LoginNeeded} from "./api.js";
import {loginForm, showUser} from "./login.js";
import * as pages from "./pages.js";
import {records} from "./records.js";
import {badge, el} from "./ui.js";

const REFRESH_MS = 2000;
const main = document.querySelector("main");
const errorLine = document.querySelector("#error");

function pageFor(section, name, view) {
  if (section === "topics" && name) return view === "records" ? records : pages.topic;
  if (section === "groups" && name) return pages.group;
  const lists = ["brokers", "topics", "groups", "transactions", "rebuilds", "events"];
  return lists.includes(section) ? pages[section] : pages.overview;
}

let newestVisit = 0;

async function show(isNavigation) {
  const visit = isNavigation ? ++newestVisit : newestVisit;
  const [path, query] = location.hash.slice(2).split("?");
  try {
    const [section, name, view] = path.split("/").map(decodeURIComponent);
    for (const item of document.querySelectorAll("nav a")) {
      item.ariaCurrent = item.hash === `#/${section}` ? "page" : null;
    }
    const page = pageFor(section, name, view);
    if (!isNavigation && page === records) return;  // it has a form
    const content = el("div", {}, await page(new URLSearchParams(query), name));
    if (visit !== newestVisit) return;
    errorLine.hidden = true;
    // A refresh must not take away the focus or a selection for nothing.
    const isUnchanged = content.isEqualNode(main.firstChild) || !getSelection().isCollapsed;
    if (isNavigation || !isUnchanged) main.replaceChildren(content);
  } catch (error) {
    if (visit !== newestVisit) return;
    if (error instanceof LoginNeeded) {
      errorLine.hidden = true;
      if (!document.querySelector("#login")) main.replaceChildren(loginForm());
      return;
    }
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
await Promise.all([show(true), showHealth(), showUser()]);
for (;;) {
  await new Promise(resolve => setTimeout(resolve, REFRESH_MS));
  if (!document.hidden && !document.querySelector("#login")) await Promise.all([show(false), showHealth()]);
}
