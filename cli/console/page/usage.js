// How long containers ran, and what they had reserved.
import { h, heading, link, name, note, numbers, picture, quote, share, table } from "./draw.js";
import { panel } from "./panel.js";
import { addressWith, filterNote, gapsNote, periodOf, periodPicker } from "./period.js";
import { ask } from "./reader.js";
import { DAY, HOUR, dayOf, span, stamp, zone } from "./time.js";

const KEYS = ["service", "project", "image", "host", "container"];
// Colours of the largest groups. Green is kept for the mark.
const FILLS = ["accent", "second", "third", "fourth"];
const MOST_BARS = 100;

const range = (low, high) => (low === high ? low : `${low} to ${high}`);
const decimals = (number) => number.toLocaleString("en", { minimumFractionDigits: 2, maximumFractionDigits: 2 });
const hours = (line, field, unit = 3600) => range(decimals(line[field] / unit), decimals(line[`${field}_most`] / unit));
const duration = (seconds) => (seconds >= 3600 ? `${decimals(seconds / 3600)} h` : Number(seconds) ? span(seconds * 1000) : "0");
export const time = (line, field = "run_seconds") => range(duration(line[field]), duration(line[`${field}_most`]));
const failures = (line) => Object.entries(line.exits).reduce((sum, [code, runs]) => sum + (code === "0" ? 0 : runs), 0);

export const groupLink = (by, { group }) =>
  (group === "-" ? `without a ${by}` : link(addressWith({ of: `${by}=${group}`, by: null }, "/services"), name(group)));

export const totals = (total) => numbers([
  [time(total), "run time"],
  [total.starts.toLocaleString("en"), "started"],
  [failures(total).toLocaleString("en"), "failed", failures(total) > 0 && "bad"],
]);

// The beginnings of the chart's bars, and the end of the last. In a long period a bar has several days.
function boundsOf({ since, until }) {
  const days = Math.ceil((until - since) / DAY / MOST_BARS);
  const bounds = [dayOf(since)];
  while (bounds.at(-1) < until) bounds.push(dayOf(since, bounds.length * days));
  return bounds;
}

function chart({ lines, times }, bounds, by) {
  const largest = lines.slice(0, FILLS.length);
  const most = Math.max(...times, 1);
  const spoken = times.map((time, bar) => `${stamp(bounds[bar], 10)}: ${decimals(time / HOUR)} hours`).join("; ");
  const canvas = picture(190, `Run time by day. ${spoken}`, (context, width, height, colour) => {
    const [wide, scale] = [width / times.length, (height - 40) / most];
    context.textAlign = "center";
    times.forEach((total, bar) => {
      const [middle, thick] = [(bar + 0.5) * wide, Math.min(90, 0.8 * wide)];
      let bottom = height - 20;
      const stack = (time, fill) => {
        context.fillStyle = colour(fill);
        context.fillRect(middle - thick / 2, bottom, thick, -time * scale);
      };
      stack(total, "quiet");
      largest.forEach((line, index) => {
        stack(line.times[bar], FILLS[index]);
        bottom -= line.times[bar] * scale;
      });
      const write = (text, y) => {
        const half = context.measureText(text).width / 2;
        context.fillText(text, Math.min(width - half, Math.max(half, middle)), y);
      };
      context.fillStyle = colour("soft");
      if (bar % Math.ceil(56 / wide) === 0) write(stamp(bounds[bar], 10).slice(5), height - 4);
      if (total && (wide > 80 || bar === times.indexOf(most))) write(duration(total / 1000), height - 25 - total * scale);
    });
  });
  const key = (fill, text) => h("span", {}, h("i", { class: fill }), text);
  return [canvas, h("div", { class: "legend" },
    largest.map((line, index) => key(FILLS[index], groupLink(by, line))),
    lines.length > largest.length && key("quiet", "others"),
    h("span", {}, `days in ${zone()}`))];
}

function report(answer, bounds, by) {
  const { lines, groups, total } = answer;
  if (!lines.length) return [note("No container is known to have run in this period."), gapsNote(answer)];
  const reasons = [...new Set(lines.flatMap((line) => line.reasons))];
  return [
    totals(total),
    chart(answer, bounds, by),
    table([
      [by[0].toUpperCase() + by.slice(1), (line) => groupLink(by, line)],
      ["Run time", (line) => time(line), "right"],
      ["Paused", (line) => time(line, "paused_seconds"), "right"],
      ["CPU hours", (line) => hours(line, "cpu_seconds"), "right"],
      ["GiB hours", (line) => hours(line, "memory_byte_seconds", 3600 * 2 ** 30), "right"],
      ["Starts", (line) => line.starts, "right"],
      ["Failed", (line) => h("span", { class: failures(line) > 0 && "bad" }, failures(line)), "right"],
      ["Recorded by", (line) => Object.keys(line.recorded_by).join(", ")],
      ["Share", (line) => share(line.run_seconds_most, total.run_seconds_most), "wide"],
    ], lines),
    groups > lines.length && note(`These are the largest ${lines.length} of ${groups}. \`e2l usage\` lists all.`),
    reasons.length > 0 && note("Why some numbers are ranges: ", quote(reasons.join("; "))),
    gapsNote(answer),
    note("CPU and memory are what a container had reserved: its limits, or its whole host. ",
      "One without any event in these days counts if its collector's inventory names it. ",
      "A container that still runs counts up to its collector's last heartbeat."),
  ];
}

export function render({ query, go, signal }) {
  const period = periodOf(query, "7d");
  const [bounds, of] = [boundsOf(period), query.get("of")];
  const by = [query.get("by"), of?.split("=")[0], "service"].find((key) => KEYS.includes(key));
  const keys = KEYS.map((key) => h("a", { href: addressWith({ by: key }), "aria-current": key === by && "true" }, key));
  return [
    heading("Usage", h("nav", { "aria-label": "Group by" }, keys), periodPicker(period, go)),
    filterNote(of, "/services", "Its timeline"),
    panel(`By day and ${by}`, {
      signal,
      load: (options) => ask({ ask: "usage", since: period.since, until: period.until, by, of, bounds }, options),
      draw: (answer) => report(answer, bounds, by),
    }),
  ];
}
