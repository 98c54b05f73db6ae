// The results of a search. A single certain result is opened at once.
import { containerLink, h, heading, link, name, note, table, transactionLink } from "./draw.js";
import { panel } from "./panel.js";
import { ask } from "./reader.js";
import { stamp, zone } from "./time.js";

function results({ ids, transaction, has_more, is_partial }, text, go) {
  if (transaction && !ids.length) return go(`/ledger/tx/${transaction}`, true);
  if (!transaction && !is_partial && ids.length === 1) return go(`/container/${encodeURIComponent(ids[0].id)}`, true);
  const groups = ["service", "project", "image"].filter((key) => ids.some((hit) => hit.why === key));
  return [
    transaction && h("p", {}, "Transaction ", transactionLink(transaction)),
    groups.map((key) => h("p", {}, link(`/services?${new URLSearchParams({ of: `${key}=${text}` })}`, `Timeline of the ${key} `, name(text)))),
    table([
      ["Id", (hit) => containerLink(hit.id)],
      ["Found by its", (hit) => hit.why, "minor"],
      ["Recorded by", (hit) => hit.actor],
      [`Recorded (${zone()})`, (hit) => stamp(hit.time)],
    ], ids, "Nothing was found."),
    has_more && note("Only the newest results of each actor are shown."),
    is_partial && note("Only recent events were searched for the beginning of a name. A whole name finds older ones too."),
  ];
}

export function render({ query, go, signal }) {
  const text = (query.get("q") ?? "").trim();
  if (!text) return [heading("Search"), note("Type a name, an id or its beginning, an image, or a transaction.")];
  return [
    heading(["Search for ", name(text)]),
    panel("Results", { signal, load: (options) => ask({ ask: "find", text }, options), draw: (answer) => results(answer, text, go) }),
  ];
}
