// The views of blocks, transactions, actors, governance proposals and evidence.
import { command } from "./command.js";
import { blockLink, containerLink, count, facts, h, heading, link, name, note, quote, table, transactionLink } from "./draw.js";
import { viewer } from "./key.js";
import { panel } from "./panel.js";
import { collectors, peers } from "./peers.js";
import { ask, told } from "./reader.js";
import { storage } from "./storage.js";
import { stamp, zone } from "./time.js";

const BLOCKS_SHOWN = 10;
const RESUME = "the administrators, to resume the ledger";

const digest = (text) => h("code", {}, text);
const signers = (block) => `${block.endorsed_by.join(", ")} (${block.endorsed_by.length} of ${block.voters})`;

function what({ what, sender }) {
  if (!what) return "a transaction that was refused unread";
  if (what.container) return [containerLink(what.container, what.name), " ", quote(what.words)];
  return [what.tariff && [link(`/bills/${what.tariff}`, name(what.tariff)), ": "], quote(`${sender.split("/")[0]} ${what.words}`)];
}

const sender = (one) => (one.sender ? name(one.sender) : "not checked");
const result = (one) => h("span", { class: one.code !== "VALID" && "bad" }, one.code.toLowerCase().replaceAll("_", " "));

const transaction = (one) => [
  facts([
    ["Id", digest(one.id)],
    ["What", what(one)],
    ["Result", result(one)],
    ["Signed by", sender(one)],
    ["Block", [blockLink(one.height), `, ${stamp(one.time, 23)} ${zone()}`]],
  ]),
  command(`e2l history --transaction ${one.id} --out receipt.json`),
];

function block({ blocks: [one], newest }, height) {
  if (one?.height !== height) return note(`There is no block ${height}. The newest is ${newest}.`);
  return [
    facts([
      ["Time", `${stamp(one.time, 23)} ${zone()}`],
      ["Digest", digest(one.block)],
      ["Previous", height > 1 ? link(`/ledger/${height - 1}`, digest(one.previous)) : digest(one.previous)],
      ["Next", height < newest && blockLink(height + 1)],
      ["Proposed by", one.is_resume ? RESUME : `${one.leader}, in term ${one.term}`],
      ["Signed by", signers(one)],
    ]),
    h("h3", {}, count(one.transactions, "transaction"), one.transactions > one.shown.length && `, the first ${one.shown.length} shown`),
    table([["Id", (row) => transactionLink(row.id)], ["What", what, "wraps"], ["Signed by", sender, "minor"], ["Result", result]], one.shown),
  ];
}

const blocks = (answer) => table([
  ["Block", (one) => blockLink(one.height)],
  [`Time (${zone()})`, (one) => stamp(one.time)],
  ["Transactions", (one) => one.transactions, "right"],
  ["Proposed by", (one) => (one.is_resume ? RESUME : one.leader), "minor"],
  ["Signed by", signers, "minor"],
], answer.blocks, "There is no block yet.");

const network = ({ actors, contracts, proposals, hash }) => [
  facts([["Genesis", digest(hash)]]),
  h("div", { class: "grid" },
    table([["Actor", (one) => one.name], ["Role", (one) => one.votes], ["Peer", (one) => name(one.peer)]], actors),
    table([
      ["Contract", (one) => name(one.name)],
      ["Version", (one) => name(one.version)],
      ["Digest", (one) => h("code", { title: one.digest }, one.digest.slice(0, 16))],
    ], contracts, "No contract is deployed.")),
  h("h3", {}, "Open and recent proposals"),
  table([
    ["Change", (one) => [...one.changes, one.note && `The proposer says: ${one.note}`].filter(Boolean).map((text) => h("div", {}, quote(text))), "wraps"],
    ["Proposed by", (one) => name(one.proposer)],
    ["Votes", (one) => one.votes.map((vote) => h("div", {}, `${vote.actor} ${vote.approves ? "approves" : "rejects"}`))],
    ["State", (one) => [quote(one.status), one.is_open && command(`e2l proposal show ${one.id.slice(0, 16)}`)], "wraps"],
  ], proposals, "Nothing was proposed."),
];

const incidents = (all) => table([
  [`Found (${zone()})`, (one) => stamp(one.found_nano / 1e6)],
  ["Damaged", (one) => name(one.what)],
  ["Repaired from", (one) => (one.repaired_from ? name(one.repaired_from) : h("span", { class: "bad" }, "not repaired yet"))],
], all, "Your own peer reports no damage in its database.");

const evidence = (all) => [
  table([
    ["Member", (one) => h("span", { class: "bad" }, name(one.guilty))],
    ["Contradiction", (one) => quote(one.what), "wraps"],
  ], all, "The peer knows of no member that has contradicted itself."),
  all.length > 0 && command("e2l status evidence --out evidence"),
];

// Each piece of evidence is verified. The absence of evidence cannot be, so it gets no "verified" mark.
async function loadEvidence(options) {
  const { answer, verified } = await ask({ ask: "evidence" }, options);
  return { answer, verified: answer.length > 0 && verified };
}

async function loadStorage() {
  const [status, known] = await Promise.all([told("status"), viewer]);
  return { ...status, answer: { all: status.answer, actor: known?.actor } };
}

export function render({ path: [, part, id], signal }) {
  const card = (title, question, draw, live) => panel(title, { signal, draw, live, load: (options) => ask(question, options) });
  if (part === "tx") return [heading("Transaction"), card("Receipt", { ask: "transaction", id }, transaction)];
  if (part) {
    if (!/^\d{1,15}$/.test(part)) throw new Error("A block is named by its height, such as /ledger/1.");
    const from = Number(part);
    return [heading(`Block ${from}`), card("Header and transactions", { ask: "blocks", from, count: 1 }, (answer) => block(answer, from))];
  }
  return [
    heading("Ledger"),
    h("div", { class: "grid" },
      panel("Peers", { signal, live: true, load: () => told("status"), draw: peers }),
      panel("Collectors", { signal, live: true, load: () => told("collectors"), draw: collectors })),
    card("Newest blocks", { ask: "blocks", count: BLOCKS_SHOWN }, blocks, true),
    panel("Storage", { signal, live: true, load: loadStorage, draw: ({ all, actor }) => storage(all, actor) }),
    card("Network", { ask: "network" }, network, true),
    h("div", { class: "grid" },
      panel("Incidents", { signal, live: true, load: () => told("incidents"), draw: incidents }),
      panel("Evidence", { signal, live: true, load: loadEvidence, draw: evidence })),
  ];
}
