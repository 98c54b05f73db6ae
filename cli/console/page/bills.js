// Tariffs, and statements that this page computes again from the ledger.
import { command, containerLink, count, facts, folded, h, heading, link, name, note, numbers, quote, table, transactionLink } from "./draw.js";
import { panel } from "./panel.js";
import { ask } from "./reader.js";
import { stamp, zone } from "./time.js";

const RUNS_SHOWN = 2000;
const events = ({ recorded_by, first, last }) => ["the events of ", name(recorded_by), first === last ? ` at height ${first}` : ` at heights ${first}-${last}`];
const excluded = (exclusion) => h("p", {}, "Both sides have excluded ", events(exclusion), ".");
const DEEDS = {
  propose: ({ version }) => `proposed version ${version}`,
  agree: ({ version }) => `agreed to version ${version}`,
  decline: ({ version }) => `declined version ${version}`,
  retract: ({ version }) => `retracted version ${version}`,
  end: ({ until_nano }) => `ended the tariff from ${stamp(until_nano / 1e6)} on`,
  exclude: (exclusion) => ["asked to exclude ", events(exclusion)],
  include: (exclusion) => ["took back the exclusion of ", events(exclusion)],
  issue: ({ number }) => `issued statement ${number}`,
  cancel: ({ statement }) => `cancelled statement ${statement}`,
  accept: ({ statement }) => `accepted statement ${statement}`,
  dispute: ({ statement, line, reason }) => [`disputed line ${line} of statement ${statement}: `, quote(reason)],
  answer: ({ statement, line, text }) => [`answered on line ${line} of statement ${statement}: `, quote(text)],
  withdraw: ({ statement, line }) => `withdrew the objection to line ${line} of statement ${statement}`,
};

function state({ accepted, disputed, cancelled }) {
  if (cancelled) return h("span", { class: "warn" }, "cancelled");
  if (disputed.length) return h("span", { class: "bad" }, `line ${disputed.join(", ")} disputed`);
  return accepted ? "accepted" : "issued";
}

const exchange = (said) => table([
  [`Time (${zone()})`, (one) => stamp(one.time), "minor"],
  ["Actor", (one) => one.by],
  ["What", (one) => Object.entries(one.deed).map(([kind, fields]) => DEEDS[kind](fields)), "wraps"],
  ["Transaction", (one) => transactionLink(one.tx_id), "minor"],
], said);

const prices = (terms, isAgreed) => [
  note(`Version ${terms.version}, ${isAgreed ? "agreed" : "not agreed yet"}, from ${terms.from} `, name(terms.time_zone ?? "UTC"), ", for ",
    terms.containers.map((selector, place) => [place ? ", " : "", quote(selector)]), " as recorded by ", name(terms.recorded_by), ` within ${terms.late_days} days`,
    terms.witnesses?.map((witness) => [", witnessed by ", name(witness)])),
  table([
    ["Line", (line) => [name(line.name), line.of && [" for ", name(line.of)]]],
    ["Price", (line) => [`${line.price} ${terms.currency} per ${line.per}`, line.free && `, ${line.free} free a month`,
      line.tiers?.map((tier) => `, ${tier.price} above ${tier.above}`)], "wraps"],
    ["Paused time counts", (line) => `× ${line.paused}`],
    ["Minimum per run", (line) => (line.minimum_seconds ? `${line.minimum_seconds} s` : "none")],
  ], terms.lines),
  note(`Where the record gives a range, the ${terms.bills} quantity is billed. `,
    `Each line is rounded ${terms.rounding}.`, terms.taxes?.map((tax) => [` Plus ${tax.percent}% `, name(tax.name), "."])),
];

const parties = (one) => h("h3", {}, name(one.tariff), `: ${one.issuer} bills `, one.customer ? name(one.customer) : "no other actor");

const unread = (one) => h("article", {},
  parties(one),
  note(one.unread.actor && ["This tariff is too large for the list: ", name(one.unread.actor), ` has written ${Math.ceil(one.unread.bytes / 1024)} KiB about it. `],
    link(`/bills/${one.tariff}`, "Read its prices and statements")));

function tariff(one) {
  if (one.unread) return unread(one);
  const versions = one.said.map(({ deed }) => deed.propose).filter((terms) => terms && [one.agreed, one.open].includes(terms.version));
  return h("article", {},
    parties(one),
    table([
      ["Statement", ({ number }) => link(`/bills/${one.tariff}/${number}`, `${one.tariff}/${number}`)],
      ["State", (row) => [state(row.state), row.corrected_by && `, corrected by statement ${row.corrected_by}`]],
      [`Until (${zone()})`, (row) => stamp(row.until), "minor"],
      ["Its issuer asks for", (row) => [name(row.total), ` ${one.currency}`], "right"],
    ], one.statements, "No statement was issued yet."),
    versions.map((terms) => prices(terms, terms.version === one.agreed)),
    one.open && command(`e2l tariff agree ${one.tariff} --version ${one.open}`),
    one.until && note(`It bills nothing from ${stamp(one.until)} ${zone()} on.`),
    one.excluded.map(excluded),
    one.requested.map(([exclusion, awaited]) => h("p", { class: "warn" }, name(awaited), " is asked to exclude ", events(exclusion), ".")),
    folded("Everything that was said", () => exchange(one.said)));
}

function tariffs({ tariffs, is_deployed }) {
  if (!is_deployed) return [note("This network has no contract for bills yet."), command("e2l chaincode propose billing")];
  if (!tariffs.length) return [note("Nobody has proposed a tariff yet."), command("e2l tariff propose docs/tutorials/tariffs/demo.toml")];
  return [tariffs.map(tariff), note("Open a statement to have its total computed from the ledger.")];
}

const runsOf = (runs) => [
  table([
    ["Container", (run) => containerLink(run.container, run.name)],
    [`From (${zone()})`, (run) => stamp(run.since) || "not known"],
    ["Until", (run) => stamp(run.until)],
    ["Limits", (run) => run.limits.map(([since, words], place) => (place ? `; from ${stamp(since)} ${words}` : words)), "wraps"],
    ["Quantity", (run) => run.quantity, "right"],
  ], runs.slice(0, RUNS_SHOWN), "No run adds to this line."),
  runs.length > RUNS_SHOWN && note(`These are the first ${RUNS_SHOWN}. \`e2l statement show --line\` lists all.`),
];

const amounts = (rows, { currency }) => table([
  ["Line", (row) => [row.number && `${row.number}. `, name(row.text)]],
  [`Amount (${currency})`, (row) => row.amount, "right"],
  ["Quantity × price", (row) => [row.quantity, row.price && ` × ${row.price}`, row.per && (row.price ? ` per ${row.per}` : ` ${row.per}s`)]],
], rows);

const answers = (id, { issuer, customer }, { disputed }) => [
  h("h3", {}, `To answer as ${customer}`),
  command(`e2l statement accept ${id} --actor ${customer}`),
  command(`e2l statement dispute ${id} --actor ${customer} --line 1 --reason "..."`),
  disputed.length > 0 && h("h3", {}, `To answer as ${issuer}`),
  disputed.map((line) => command(`e2l statement answer ${id} --actor ${issuer} --line ${line} --text "..."`)),
];

function statement({ statement: one, state: standing, runs, rows, notes, said }) {
  const isAbout = ({ deed }) => Object.values(deed).some((fields) => (fields.statement ?? fields.number) === one.number);
  return [
    numbers([[`${one.total} ${one.currency}`, `${one.issuer} bills ${one.customer}`], [state(standing), "state"]]),
    facts([
      ["Period", `${stamp(Date.parse(one.since))} to ${stamp(Date.parse(one.until))} ${zone()}`],
      ["Basis", `Block ${one.height}`],
    ]),
    amounts(rows, one),
    notes.map(({ is_warning, text }) => (is_warning ? h("p", { class: "warn" }, quote(text)) : note(quote(text)))),
    runs.map((parts, index) => parts.length > 0 && folded(`${count(parts.length, "run")} behind line ${index + 1}`, () => runsOf(parts))),
    h("h3", {}, "What was said"),
    exchange(said.filter(isAbout)),
    !standing.cancelled && !standing.accepted && answers(`${one.issuer}/${one.tariff}/${one.number}`, one, standing),
  ];
}

export function render({ path: [, issuer, tariff, number], signal }) {
  const card = (title, question, draw) => panel(title, { signal, draw, load: (options) => ask(question, options) });
  const question = tariff ? { ask: "tariff", tariff: `${issuer}/${tariff}` } : { ask: "bills" };
  if (!number) return [heading("Bills"), card("Tariffs and statements, as their issuers signed them", question, tariffs)];
  return [
    heading(["Statement ", quote(`${issuer}/${tariff}/${number}`)]),
    card("Computed again from the ledger", { ask: "statement", tariff: `${issuer}/${tariff}`, number: Number(number) }, statement),
  ];
}
