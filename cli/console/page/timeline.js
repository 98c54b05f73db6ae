// Draws timelines. Runs are merged into the pixels that they touch, so drawing 100,000 costs as much as
// drawing a few.
import { count, h, picture } from "./draw.js";
import { DAY, MINUTE, SECOND, clock, offsetAt, stamp, zone } from "./time.js";

const STEPS = [1, 5, 15].map((seconds) => seconds * SECOND)
  .concat([1, 5, 15, 60, 180, 360, 720].map((minutes) => minutes * MINUTE))
  .concat([1, 2, 7, 30, 365, 3650, 36500].map((days) => days * DAY));
// Pixels above a timeline, for the marks of failures and restarts.
const MARKS = 9;

export const hasFailed = (run) => run.end === "ended" && Boolean(run.code || run.oom);

const place = (moment, { since, until }, width) => ((moment - since) / (until - since)) * width;
const column = (moment, period, width) => Math.min(width - 1, Math.max(0, Math.floor(place(moment, period, width))));

// Returns, for each column of pixels, the highest number of intervals that overlap in it.
function heights(intervals, period, width) {
  const starts = Float64Array.from(intervals, ([from]) => Math.max(from, period.since)).sort();
  const ends = Float64Array.from(intervals, ([from, to]) => Math.max(to, from + 0.01)).sort();
  const tops = new Int32Array(width);
  let [started, ended] = [0, 0];
  for (let x = 0; x < width; x += 1) {
    const edge = (x) => period.since + (x / width) * (period.until - period.since);
    while (ends[ended] <= edge(x)) ended += 1;
    tops[x] = started - ended;
    for (; starts[started] < edge(x + 1); started += 1) {
      while (ends[ended] <= starts[started]) ended += 1;
      tops[x] = Math.max(tops[x], started + 1 - ended);
    }
  }
  return tops;
}

export const mostAtOnce = (runs, period) => heights(runs.map((run) => [run.from, run.to]), period, 1)[0];

// Draws how many of the containers ran at each moment. For one container that is a bar for each run.
// `inferred` are the times of events that a collector has inferred from the container engine's state.
export function timeline(containers, period, height, inferred = []) {
  const runs = containers.flatMap((one) => one.runs);
  const failures = runs.filter(hasFailed).map((run) => run.to);
  const restarts = runs.filter((run) => run.restart).map((run) => run.from);
  const label = `${count(runs.length, "run")}, ${count(failures.length, "failure")}, ${count(restarts.length, "restart")}`;
  return picture(height + MARKS, label, (context, width, bottom, colour) => {
    const running = heights(runs.map((run) => [run.from, run.to]), period, width);
    const unit = height / Math.max(1, ...running);
    const fill = (tops, kind, tall) => {
      context.fillStyle = colour(kind);
      tops.forEach((top, x) => top > 0 && context.fillRect(x, bottom, 1, -tall(top)));
    };
    const sign = (moments, kind, glyph) => {
      const within = moments.filter((moment) => period.since <= moment && moment <= period.until);
      context.fillStyle = colour(kind);
      new Set(within.map((moment) => column(moment, period, width))).forEach((x) => context.fillText(glyph, Math.min(width - 4, Math.max(4, x)), MARKS - 1));
    };
    context.fillStyle = colour("shade");
    context.fillRect(0, MARKS, width, height);
    fill(running, "accent", (top) => Math.max(2, top * unit));
    fill(heights(runs.flatMap((run) => run.pauses), period, width), "quiet", (top) => top * unit);
    fill(heights(containers.flatMap((one) => one.unknown), period, width), "second", () => height / 3);
    context.textAlign = "center";
    context.font = "10px system-ui, sans-serif";
    sign(restarts, "ink", "●");
    sign(inferred, "ink", "◇");
    sign(failures, "bad", "▼");
  });
}

// Draws the time axis below a timeline, with as many labels as fit.
export function axis(period) {
  return picture(20, `From ${stamp(period.since)} to ${stamp(period.until)} ${zone()}`, (context, width, _, colour) => {
    const step = STEPS.find((step) => ((period.until - period.since) / step) * 80 < width) ?? STEPS.at(-1);
    const offset = offsetAt(period.since);
    context.fillStyle = colour("soft");
    for (let at = Math.ceil((period.since + offset) / step) * step - offset; at < period.until; at += step) {
      const isDate = step >= DAY || clock(at) === "00:00:00";
      const text = isDate ? stamp(at, 10) : clock(at).slice(0, step < MINUTE ? 8 : 5);
      const x = Math.floor(place(at, period, width));
      if (x + context.measureText(text).width > width) break;
      context.fillRect(x, 0, 1, 5);
      context.fillText(text, x, 17);
    }
  });
}

// Lets the user select a period by dragging over a timeline. `choose` gets its start and end.
export function draggable(canvas, period, choose) {
  const band = h("div", { class: "band", hidden: true });
  let start = null;
  const part = (event) => {
    const { left, width } = canvas.getBoundingClientRect();
    return Math.min(1, Math.max(0, (event.clientX - left) / width));
  };
  const range = (event) => [start, part(event)].sort((a, b) => a - b);
  const end = () => ([start, band.hidden] = [null, true]);
  return h("div", {
    class: "draggable",
    onpointerdown(event) {
      start = part(event);
      this.setPointerCapture(event.pointerId);
    },
    onpointermove(event) {
      if (start == null) return;
      const [from, to] = range(event);
      Object.assign(band.style, { left: `${100 * from}%`, width: `${100 * (to - from)}%` });
      band.hidden = false;
    },
    onpointerup(event) {
      if (start == null) return;
      const [from, to] = range(event);
      end();
      if (to - from > 0.01) choose(...[from, to].map((part) => period.since + part * (period.until - period.since)));
    },
    onpointercancel: end,
  }, canvas, band);
}

export const legend = (...more) => h("div", { class: "legend" },
  [["accent", "running"], ["quiet", "paused"], ["second", "not known"]].map(([kind, text]) => h("span", {}, h("i", { class: kind }), text)),
  h("span", {}, h("span", { class: "bad" }, "▼"), " failed"),
  ["● restarted", ...more, `times in ${zone()}`].map((text) => h("span", {}, text)));
