// Shows the view that the page's address names, and notifies its cards of new blocks.
import * as bills from "./bills.js";
import * as container from "./container.js";
import * as cost from "./cost.js";
import { h, heading, nodes } from "./draw.js";
import * as find from "./find.js";
import { fetchWithKey, viewer } from "./key.js";
import * as ledgerView from "./ledger.js";
import * as overview from "./overview.js";
import { ledger } from "./panel.js";
import * as services from "./services.js";
import { isLocal, setLocal, zone } from "./time.js";
import * as usage from "./usage.js";

const VIEWS = { cost, services, container, usage, bills, ledger: ledgerView, find };
const [view, news, search, zoneButton] = ["view", "news", "search", "zone"].map((id) => document.getElementById(id));
// Aborts the pending readings of the current view.
let shown = new AbortController();
let stream = null;

function go(address, replace = false) {
  history[replace ? "replaceState" : "pushState"](null, "", address);
  show();
  view.focus({ preventScroll: true });
  scrollTo(0, 0);
}

function content() {
  try {
    const path = location.pathname.split("/").filter(Boolean).map(decodeURIComponent);
    const { render } = VIEWS[path[0]] ?? overview;
    return render({ path, query: new URLSearchParams(location.search), go, signal: shown.signal });
  } catch (error) {
    return [heading("This address cannot be shown"), h("p", { role: "alert" }, error.message)];
  }
}

function show() {
  shown.abort();
  shown = new AbortController();
  for (const link of document.querySelectorAll("header nav a")) {
    link.ariaCurrent = link.pathname === `/${location.pathname.split("/")[1]}` ? "page" : null;
  }
  zoneButton.textContent = zone();
  view.replaceChildren(...nodes(content()));
  document.title = `${view.querySelector("h1").textContent} - event2ledger`;
}

// Replaces the view by instructions, because the console's server refuses this browser's key.
function askForKey() {
  shown.abort();
  news.hidden = true;
  view.replaceChildren(...nodes([
    heading("This browser needs the console's key"),
    h("p", { role: "alert" }, "Open the address that ", h("code", {}, "e2l console"), " or ", h("code", {}, "e2l demo"), " has printed last."),
  ]));
}

// Follows the server's stream of new blocks. A browser keeps only six connections to a host, so a hidden tab
// closes its stream. An `EventSource` could not send the key.
async function follow() {
  stream?.abort();
  if (document.hidden) return;
  const { signal } = (stream = new AbortController());
  try {
    const response = await fetchWithKey("/api/v1/live", { signal });
    if (response.status === 403) return askForKey();
    news.hidden = response.ok;
    const reader = response.body.getReader();
    // Only a comment, which keeps the connection open, is as short as three bytes.
    for (let part; response.ok && (part = (await reader.read()).value); ) {
      if (part.length > 3) ledger.dispatchEvent(new Event("block"));
    }
  } catch {
    // The same as the end of the stream.
  }
  if (signal.aborted) return;
  news.textContent = "Live updates are interrupted. Are `e2l console` and the peers running?";
  news.hidden = false;
  setTimeout(() => signal.aborted || follow(), 3000);
}

document.addEventListener("click", (event) => {
  const link = event.target.closest("a");
  const opensElsewhere = event.ctrlKey || event.metaKey || event.shiftKey;
  if (!link || link.hasAttribute("download") || opensElsewhere) return;
  event.preventDefault();
  if (link.hash) view.focus();
  else go(link.href);
});
search.addEventListener("submit", (event) => {
  event.preventDefault();
  go(`/find?${new URLSearchParams(new FormData(search))}`);
});
zoneButton.addEventListener("click", () => {
  setLocal(!isLocal());
  show();
});
addEventListener("popstate", show);
document.addEventListener("visibilitychange", follow);
show();
follow();
viewer.then((known) => known && document.getElementById("viewer").append("Viewing as ", h("b", {}, known.actor)));
