// The overview: this month's cost, the decisions that await the viewer, and the running containers.
import { action, exitCode } from "./container.js";
import { thisMonth } from "./cost.js";
import { command } from "./command.js";
import { containerLink, h, link, name, note, numbers, quote, table } from "./draw.js";
import { panel } from "./panel.js";
import { collectorLink, health, lastHeard, needsAttention } from "./peers.js";
import { ask, told } from "./reader.js";
import { clock, dayOf, span, stamp, zone } from "./time.js";

const ROWS = 6;

const moment = (at) => (dayOf(at) === dayOf(Date.now()) ? clock(at) : stamp(at, 16));

const running = ({ count, youngest, overdue }) => [
  count > 0 ? numbers([[count.toLocaleString("en"), count === 1 ? "container" : "containers"]]) : [
    note("No container runs. Start one on a host with a collector, and it appears here."),
    command("docker run -d --name web busybox sleep 600"),
  ],
  count > 0 && table([
    ["Container", (one) => containerLink(one.container, one.name)],
    ["Collector", (one) => name(one.collector), "minor"],
    ["Running for", (one) => (one.started ? span(Date.now() - one.started) : "not known"), "right"],
  ], youngest),
  count > youngest.length && note(link("/services?last=1h", `and ${count - youngest.length} more`)),
  overdue.length > 0 && h("p", { class: "warn" }, "No recent inventory from ", quote(overdue.slice(0, ROWS).join(", ")),
    overdue.length > ROWS && ` and ${overdue.length - ROWS} more`, ". More may run there."),
];

const latest = (events) => table([
  [`Time (${zone()})`, (event) => moment(event.time_nano / 1e6)],
  ["Event", (event) => [action(event), Boolean(exitCode(event)) && ` (exit ${exitCode(event)})`]],
  ["Of", (event) => containerLink(event.actor_id, event.attributes.name)],
], events, "When a container starts or stops, that shows here within seconds.");

// The bills are verified, but only the peer knows which hosts are silent. So the card has no "verified" mark.
async function loadTasks(options) {
  const [bills, hosts] = await Promise.all([ask({ ask: "tasks" }, options), told("collectors", options.signal)]);
  return { answer: { bills: bills.answer, hosts: hosts.answer.filter(needsAttention) } };
}

function tasks({ bills, hosts }) {
  const task = (title, about, detail) => h("div", { class: "task" }, h("b", {}, title), h("div", {}, about), note(quote(detail)));
  const all = [
    ...bills.map((one) => task(one.title, link(`/bills/${one.name}`, name(one.name)), one.detail)),
    ...hosts.map((one) => task(`A host is ${one.state}`, collectorLink(one), one.state === "silent" ? `Its collector was last heard ${lastHeard(one)}.` : one.alarms)),
  ];
  return all.length ? [all.slice(0, ROWS), all.length > ROWS && note(`and ${all.length - ROWS} more`)]
    : note("Nothing. A bill to accept, a dispute or a silent host would show here.");
}

export function render({ signal }) {
  const live = (title, load, draw, more) => panel(title, { signal, load, draw, live: true, ...more });
  return [
    h("h1", {}, "Container bills that every party can verify"),
    h("p", { class: "soft lead" }, "What ran, what it costs and what is owed, from one signed ledger."),
    h("div", { class: "grid uneven" }, thisMonth(signal), live("Needs you", loadTasks, tasks, { unmarked: "" })),
    h("div", { class: "grid" },
      live("Running now", (options) => ask({ ask: "running", count: ROWS }, options), running),
      live("Latest events", (options) => ask({ ask: "latest", count: ROWS + 2 }, options), latest)),
    live("Peers", () => told("status"), health),
  ];
}
