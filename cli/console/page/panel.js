// A card that loads its own content. It has a green mark only while all that it shows was verified by this
// page.
import { action, save } from "./actions.js";
import { facts, h, name, nodes, note } from "./draw.js";
import { fetchFile } from "./key.js";
import { SECOND, span, stamp, zone } from "./time.js";

// The default pause between two readings of a live card. The pause is also at least four times the last
// reading's computing time.
const REST = SECOND;
// A live card also reloads after this time without a new block, because peers can fail and time passes
// without one.
const IDLE = 10 * SECOND;

// Dispatches the event "block" when the ledger has grown.
export const ledger = new EventTarget();

const sleep = (time) => new Promise((resolve) => setTimeout(resolve, time));

function nextBlock() {
  const signal = AbortSignal.timeout(IDLE);
  return Promise.race([sleep(IDLE), new Promise((resolve) => ledger.addEventListener("block", resolve, { signal }))]);
}

function showProof({ height, newest, time, block, endorsed_by, voters, busy }) {
  const dialog = document.getElementById("proof");
  const file = `block-${height}.json`;
  dialog.replaceChildren(...nodes([
    h("h2", {}, "Verified by this page"),
    h("p", {}, "This browser has checked the signatures and proofs behind this card, from the network's genesis up to this block. ",
      "The genesis is the founding file that all actors have signed. The events are what each host's collector has reported."),
    height < newest && h("p", { class: "warn" }, `The ledger has reached block ${newest}. The peer has left out what came since.`),
    facts([
      ["Block", `${height}, ${stamp(time)} ${zone()}`],
      ["Digest", h("code", {}, block)],
      ["Signed by", `${endorsed_by.join(", ")} (${endorsed_by.length} of ${voters})`],
      ["Checking took", span(busy)],
    ]),
    note("Check the block's proof anywhere, with the genesis from your network's directory:", h("br", {}),
      h("code", {}, `e2l verify ${file} --genesis genesis.json`)),
    note("For a file that proves the numbers too, use ", h("code", {}, "e2l export usage --proofs"), "."),
    h("div", { class: "bar" },
      action("Download the proof", async () => save(await fetchFile(`/api/v1/proofs/checkpoint?height=${height}`), file)),
      h("button", { class: "push", onclick: () => dialog.close(), autofocus: true }, "Close")),
  ]));
  dialog.showModal();
}

// Updates a card's mark in place, so that it keeps the keyboard's focus.
function setMark(mark, verified, otherwise) {
  const flaw = verified?.height < verified?.newest && "outdated";
  mark.disabled = !verified;
  mark.className = `verdict ${flaw ? `${flaw} warn` : verified ? "mark" : "soft"}`;
  mark.textContent = verified ? `${flaw || "verified"} · block ${verified.height}` : otherwise;
  mark.onclick = () => showProof(verified);
}

// Says whose recordings count, if the console was started with `--recorded-by`.
const recordedBy = (member) => member && note("Only what ", name(member), " has recorded.");

const failure = (error) => h("div", { class: "failed", role: "alert" },
  h("strong", { class: "bad" }, error.unproven ? "NOT VERIFIED" : "This cannot be shown"),
  h("p", {}, error.message.slice(0, 1000)),
  error.unproven && note("Compare with another actor's peer: ", h("code", {}, "e2l console --actor NAME")));

// Replaces a card's content, and keeps what the user has opened, scrolled to or focused.
function replace(body, content) {
  const all = (selector) => [...body.querySelectorAll(selector)];
  const focused = all("a, button, summary").indexOf(document.activeElement);
  const open = all("details").map((details) => details.open);
  const scrolled = all(".scroll").map((box) => box.scrollLeft);
  body.replaceChildren(...nodes(content));
  all("details").forEach((details, index) => (details.open = open[index]));
  all(".scroll").forEach((box, index) => (box.scrollLeft = scrolled[index]));
  all("a, button, summary")[focused]?.focus({ preventScroll: true });
}

// Creates a card. `load` gets the options for `ask`, and returns the result of `ask` or `told`. `draw` turns
// the answer into elements. `unmarked` replaces the "verified" mark if the answer is not verified. The card's
// `loaded` is a promise for its first reading.
export function panel(title, { signal, load, draw, live = false, leastRest = REST, unmarked = "as the peers report it" }) {
  const mark = h("button", { type: "button", class: "verdict soft", disabled: true }, "reading…");
  const body = h("div", {}, h("div", { class: "waits", role: "progressbar", "aria-label": "Reading and verifying" }));
  const card = h("section", { class: "card" }, h("div", { class: "title" }, h("h2", {}, title), mark), body);
  const isSelected = () => !getSelection().isCollapsed && body.contains(getSelection().anchorNode);

  async function read(progress) {
    const grown = live && nextBlock();
    let rest = IDLE;
    try {
      const { answer, verified } = await load({ signal, progress });
      if (signal.aborted) return;
      replace(body, [draw(answer), recordedBy(verified?.recorded_by)]);
      setMark(mark, verified, unmarked);
      rest = Math.max(leastRest, 4 * (verified?.busy ?? 0));
    } catch (error) {
      replace(body, failure(error));
      setMark(mark, null, "");
    }
    if (live) Promise.all([grown, sleep(rest)]).then(readAgain);
  }

  async function readAgain() {
    while (!signal.aborted && (document.hidden || isSelected())) await sleep(REST);
    if (!signal.aborted) read();
  }

  const progress = (bytes) => (mark.textContent = `verifying… ${Math.round(bytes / 1e6)} MB`);
  card.loaded = read(progress);
  return card;
}
