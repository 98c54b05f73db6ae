// The results of a search. A single certain result is opened at once.
import { containerLink, h, heading, link, name, note, shortId, table, transactionLink } from "./draw.js";
import { panel } from "./panel.js";
import { addressWith } from "./period.js";
import { ask } from "./reader.js";
import { stamp, zone } from "./time.js";

function results({ hits, groups, transaction, has_more, is_exact }, text, go) {
  if (transaction && !hits.length) return go(`/ledger/tx/${transaction}`, true);
  const isOnly = hits.length === 1 && !groups.length && (!is_exact || !hits[0].name);
  if (!transaction && isOnly) return go(`/container/${encodeURIComponent(hits[0].id)}`, true);
  return [
    transaction && h("p", {}, "Transaction ", transactionLink(transaction)),
    groups.map((key) => h("p", {}, link(`/services?${new URLSearchParams({ of: `${key}=${text}` })}`, `Timeline of the ${key} `, name(text)))),
    table([
      ["Name", (hit) => containerLink(hit.id, hit.name)],
      ["Id", (hit) => h("code", {}, name(shortId(hit.id))), "minor"],
      ["Recorded by", (hit) => hit.actor, "minor"],
      [`Recorded (${zone()})`, (hit) => stamp(hit.time)],
    ], hits, "Nothing was found. Try a shorter part of a name, or the start of an id."),
    has_more && note("Only the newest results of each actor are shown."),
    is_exact ? note(link(addressWith({ all: 1 }), "Also find longer names that contain it"))
      : hits.length > 0 && note("Of several containers with one name, this is the newest. Search for the whole name to see all."),
  ];
}

export function render({ query, go, signal }) {
  const text = (query.get("q") ?? "").trim();
  if (!text) return [heading("Search"), note("Type a part of a name, the start of an id, an image, or a transaction.")];
  const question = { ask: "find", text, in_all_names: query.has("all") };
  return [
    heading(["Search for ", name(text)]),
    panel("Results", { signal, load: (options) => ask(question, options), draw: (answer) => results(answer, text, go) }),
  ];
}
