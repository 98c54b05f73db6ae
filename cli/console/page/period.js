// The period and the filter of a view. Both are parameters of the view's address.
import { folded, count, h, link, name, note, quote, table } from "./draw.js";
import { DAY, HOUR, dayOf, monthOf, parse, stamp, typed, zone } from "./time.js";

const ago = (length) => (now) => [now - length, now];
// The beginning and the end of each preset.
const PRESETS = new Map([
  ["1h", ago(HOUR)],
  ["today", (now) => [dayOf(now), now]],
  ["24h", ago(DAY)],
  ["7d", ago(7 * DAY)],
  ["30d", ago(30 * DAY)],
  ["this-month", (now) => [monthOf(now), now]],
  ["last-month", (now) => [monthOf(now, -1), monthOf(now)]],
]);
// The latest allowed time, in milliseconds: the ledger's 64-bit nanoseconds end in the year 2262.
const LATEST = 9e12;

// Returns the address of a view with the current parameters and these changes. `null` removes a parameter.
export function addressWith(changes, path = location.pathname) {
  const query = new URLSearchParams(location.search);
  for (const [key, value] of Object.entries(changes)) {
    if (value == null) query.delete(key);
    else query.set(key, value);
  }
  return `${path}?${query}`;
}

export const addressOf = (since, until) => addressWith({ since: Math.floor(since), until: Math.ceil(until), last: null });

// Returns the period that an address names, or else the preset `usual`.
export function periodOf(query, usual) {
  if (!query.has("since")) {
    const last = PRESETS.has(query.get("last")) ? query.get("last") : usual;
    const [since, until] = PRESETS.get(last)(Date.now());
    return { since, until, last };
  }
  const [since, until] = [Number(query.get("since")), Number(query.get("until") ?? Date.now())];
  if (!(0 <= since && since < until && until < LATEST)) throw new Error("The period in this address does not end after it begins.");
  return { since, until };
}

// Draws the controls for choosing a period. With `isByDay` they offer only whole days.
export function periodPicker({ since, until, last }, go, isByDay = false) {
  const field = (label, moment) =>
    h("input", { type: "datetime-local", step: 1, required: true, "aria-label": `${label} (${zone()})`, value: typed(moment) });
  const [from, to] = [field("From", since), field("Until", until)];
  const oninput = () => to.setCustomValidity(parse(from.value) < parse(to.value) ? "" : "The end must be after the beginning.");
  const onsubmit = (event) => {
    event.preventDefault();
    go(addressOf(parse(from.value), parse(to.value)));
  };
  const presets = [...PRESETS.keys()].filter((preset) => !(isByDay && /\dh$/.test(preset))).map((preset) => h("a", {
    href: addressWith({ last: preset, since: null, until: null }), "aria-current": preset === last && "true",
  }, preset.replace("-", " ")));
  return h("form", { class: "period push", onsubmit, oninput },
    h("nav", { "aria-label": "Period" }, presets), from, to, h("button", {}, "Show"));
}

// Says which containers a view is limited to, and links to another view with the same filter.
export const filterNote = (of, otherPath, otherName) => of && h("p", { class: "bar" },
  h("strong", {}, "Only ", name(of.replace("=", " "))),
  link(addressWith({ by: null }, otherPath), otherName),
  link(addressWith({ of: null }), "Show all"));

const gapsTable = (gaps) => gaps?.count > 0 && folded(
  h("span", { class: "warn" }, `${count(gaps.count, "gap")}: containers that came and went then may be missing`),
  () => table([
    ["Collector", (gap) => name(gap.collector)],
    [`From (${zone()})`, (gap) => stamp(gap.time[0])],
    ["Until", (gap) => stamp(gap.time[1])],
    ["Reason", (gap) => quote(gap.why), "wraps"],
  ], gaps.latest),
);

// Warns that a period may be incomplete, because of gaps or a collector that started late.
export const gapsNote = ({ gaps, began }) => [
  gapsTable(gaps),
  gaps?.without_inventory.map((collector) => note(name(collector), " has no inventory near this period. Its quiet containers may be missing.")),
  gaps?.limited.map(([collector, selector]) => note(name(collector), " records only ", quote(selector), ".")),
  began && note(name(began.collector), ` began to record at ${stamp(began.time)} ${zone()}.`),
];

// The note that replaces a view if no container ran in the period.
export const nothingRan = () => note("No container is known to have run in this period. Choose a longer one, or start a container on a host with a collector.");
