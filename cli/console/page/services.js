// The view of when each service's containers ran.
import { containerLink, count, h, heading, link, name, note } from "./draw.js";
import { panel } from "./panel.js";
import { addressOf, addressWith, filterNote, gapsNote, nothingRan, periodOf, periodPicker } from "./period.js";
import { ask } from "./reader.js";
import { axis, draggable, hasFailed, legend, mostAtOnce, timeline } from "./timeline.js";

// The number of rows that are drawn at a time.
const ROWS = 50;

const row = (label, content) => h("div", { class: "row" }, h("div", {}, label), content);

// Draws the first rows of a list, and a button for more.
function someRows(items, draw) {
  const rest = items.slice(ROWS);
  const onclick = ({ target }) => {
    const more = someRows(rest, draw);
    target.replaceWith(...more);
    more[0].querySelector("a").focus();
  };
  const rows = items.slice(0, ROWS).map(draw);
  return rest.length ? [...rows, h("button", { type: "button", onclick }, `Show more (${rest.length} left)`)] : rows;
}

// Draws the label of a group of containers. `group` is a filter, such as `service=shop`.
function groupLabel(group, containers, period) {
  const runs = containers.flatMap((one) => one.runs);
  const failed = runs.filter(hasFailed).length;
  const kind = group.split("=", 1)[0];
  return [
    link(addressWith({ of: group }), name(group.slice(kind.length + 1))),
    h("small", {}, `${kind}, ${count(runs.length, "run")}, up to ${mostAtOnce(runs, period)} at once`,
      failed > 0 && h("span", { class: "bad" }, `, ${failed} failed`)),
  ];
}

export function timelines({ containers, ...answer }, period, of, go) {
  if (!containers.length) return [nothingRan(), gapsNote(answer)];
  const line = (containers, height) =>
    draggable(timeline(containers, period, height), period, (since, until) => go(addressOf(since, until)));
  const groups = [...Map.groupBy(containers, (one) => of ?? one.group)].sort((a, b) => b[1].length - a[1].length);
  const youngestFirst = (a, b) => (b.runs[0]?.from ?? 0) - (a.runs[0]?.from ?? 0);
  return [
    someRows(groups, ([group, own]) => row(groupLabel(group, own, period), line(own, of ? 70 : 36))),
    row(null, axis(period)),
    of && someRows(containers.sort(youngestFirst), (one) => row(containerLink(one.container, one.name), line([one], 12))),
    legend("the height is the number of instances", "drag to look closer"),
    gapsNote(answer),
  ];
}

// Leaves out the empty beginning of a period, so that the first minutes of a new network can be seen.
function fitted({ since, until }, containers) {
  const first = containers.reduce((first, one) => Math.min(first, one.runs[0]?.from ?? since), until - 1000);
  return { since: Math.max(since, first - (until - first) / 20), until };
}

export function render({ query, go, signal }) {
  const period = periodOf(query, "24h");
  const isChosen = query.has("since") || query.has("last");
  const of = query.get("of");
  return [
    heading("Services", periodPicker(period, go)),
    filterNote(of, "/usage", "Its usage"),
    panel("Instances over time", {
      signal,
      load: (options) => ask({ ask: "runs", since: period.since, until: period.until, of }, options),
      draw: (answer) => timelines(answer, isChosen ? period : fitted(period, answer.containers), of, go),
    }),
  ];
}
