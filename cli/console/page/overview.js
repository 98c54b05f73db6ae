// What runs now, what ran today, and how the network is.
import { action, exitCode } from "./container.js";
import { containerLink, h, heading, link, name, note, numbers, quote, share, table } from "./draw.js";
import { panel } from "./panel.js";
import { gapsNote } from "./period.js";
import { ask, knowBlock, told } from "./reader.js";
import { DAY, MINUTE, clock, dayOf, span, stamp, zone } from "./time.js";
import { groupLink, time, totals } from "./usage.js";

const ROWS = 6;
// A peer may be this many blocks behind the others just because it was asked a moment earlier.
const NEAR = 20;

const moment = (at) => (dayOf(at) === dayOf(Date.now()) ? clock(at) : stamp(at));
const alarm = (who, text) => h("p", { class: "bad" }, name(who), ": ", quote(text));

const peerAlarm = (who, { severity, code, message, help }) =>
  h("p", { class: severity === "warning" ? "warn" : "bad" }, name(who), ": ", quote(`${severity} [${code}] ${message}. See ${help}`));

const running = ({ count, youngest, overdue }) => [
  numbers([[count.toLocaleString("en"), count === 1 ? "container" : "containers"]]),
  table([
    ["Container", (one) => containerLink(one.container, one.name)],
    ["Collector", (one) => name(one.collector), "minor"],
    ["Running for", (one) => (one.started ? span(Date.now() - one.started) : "not known"), "right"],
  ], youngest, "No container is known to run."),
  count > youngest.length && note(link("/services?last=1h", `and ${count - youngest.length} more`)),
  overdue.length > 0 && h("p", { class: "warn" }, "No recent inventory from ", quote(overdue.slice(0, ROWS).join(", ")),
    overdue.length > ROWS && ` and ${overdue.length - ROWS} more`, ". More may run there."),
];

const today = ({ lines, total, by, ...answer }) => [
  totals(total),
  table([
    [by === "service" ? "Service" : "Image", (line) => groupLink(by, line)],
    ["Run time", (line) => time(line), "right"],
    ["Share", (line) => share(line.run_seconds_most, total.run_seconds_most), "wide"],
  ], lines.slice(0, ROWS), "Nothing has run today."),
  lines.length > 0 && note(link("/usage?last=today&by=container", "By container, with failures")),
  gapsNote(answer),
];

// Without a Swarm there are no services. Images take their place.
async function loadToday(options, by = "service") {
  const { answer, verified } = await ask({ ask: "usage", by, since: dayOf(Date.now()), until: Date.now() }, options);
  if (by === "service" && answer.groups === 1 && answer.lines[0].group === "-") return loadToday(options, "image");
  return { answer: { ...answer, by }, verified };
}

async function previewToday(signal) {
  const since = dayOf(Date.now());
  const { answer } = await told(`today?offset=${(since % DAY) / MINUTE}`, signal);
  knowBlock(answer.height);
  // This happens at midnight, and in the last hour of a day with 25 hours.
  if (Date.parse(answer.since) !== since) throw new Error("The answer is about another day.");
  return answer;
}

const latest = (events) => table([
  [`Time (${zone()})`, (event) => moment(event.time_nano / 1e6)],
  ["Event", (event) => [action(event), Boolean(exitCode(event)) && ` (exit ${exitCode(event)})`]],
  ["Of", (event) => containerLink(event.actor_id, event.attributes.name)],
], events, "No container or service has changed lately.");

// Compares a peer with the others, as `e2l peer status --all` does.
function standing(peer, all) {
  if (peer.error) return h("span", { class: "bad" }, "does not answer");
  const isSettled = (one) => one.applied_height === peer.final_height && one.final_height === peer.final_height;
  const comparable = isSettled(peer) ? all.filter((other) => other !== peer && isSettled(other)) : [];
  const differing = comparable.filter((other) => other.header !== peer.header).map((other) => other.actor);
  if (differing.length) return h("span", { class: "bad" }, "DIFFERS from ", name(differing.join(", ")));
  if (all.some((other) => other.final_height > peer.final_height + NEAR)) return h("span", { class: "warn" }, "is behind");
  return comparable.length ? "agrees" : name(peer.ledger);
}

const peers = (all) => [
  table([
    ["Actor", (peer) => name(peer.actor)],
    ["Role", (peer) => name(peer.raft_role), "minor"],
    ["Final block", (peer) => peer.final_height, "right"],
    ["Ledger", (peer) => standing(peer, all)],
  ], all, "No peer is known."),
  all.map((peer) => peer.alarms?.map((one) => peerAlarm(peer.actor, one))),
];

const collectors = (all) => [
  table([
    ["Collector", (one) => containerLink(one.collector, one.collector.replace("/collector/", "/"))],
    ["State", (one) => h("span", { class: ["silent", "in trouble"].includes(one.state) && "bad" }, one.state)],
    ["Heard", (one) => `${span(Date.now() - one.last_time_nano / 1e6)} ago`, "right minor"],
  ], all, "No collector has recorded anything yet."),
  all.filter((one) => one.troubles).map((one) => alarm(one.collector, one.troubles)),
];

export function render({ signal }) {
  const live = (title, load, draw, more) => panel(title, { signal, load, draw, live: true, ...more });
  const now = live("Running now", (options) => ask({ ask: "running", count: ROWS }, options), running);
  return [
    heading("Overview"),
    h("div", { class: "grid" },
      now,
      // Today's usage reads every event of two days, so the quick cards go first.
      live(`Today (${zone()})`, loadToday, today, { after: now.loaded, preview: previewToday(signal) }),
      live("Latest events", (options) => ask({ ask: "latest", count: 9 }, options), latest),
      h("div", {},
        live("Peers and their alarms", () => told("status"), peers),
        live("Collectors", () => told("collectors"), collectors))),
  ];
}
