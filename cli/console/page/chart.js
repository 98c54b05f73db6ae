// A chart of stacked bars, one for each day.
import { h, picture } from "./draw.js";

// Colours of the largest series. Green is reserved for the "verified" mark.
const FILLS = ["accent", "second", "third", "fourth", "fifth"];

// Draws the chart. `days` label the bars. `series` are { label, values }, largest first. `totals` also
// include what is in no series. `format` writes a value with its unit, and `label` a day below its bar.
export function bars({ title, days, totals, series, format, zone, others = "others", label = (day) => day.slice(5) }) {
  const largest = series.slice(0, FILLS.length);
  const most = Math.max(...totals, Number.MIN_VALUE);
  const spoken = totals.map((total, bar) => `${days[bar]}: ${format(total)}`);
  const canvas = picture(190, `${title}. ${spoken.join("; ")}`, (context, width, height, colour) => {
    const [wide, tall] = [width / totals.length, (value) => (value / most) * (height - 40)];
    context.textAlign = "center";
    totals.forEach((total, bar) => {
      const [middle, thick] = [(bar + 0.5) * wide, Math.min(90, 0.8 * wide)];
      let bottom = height - 20;
      const stack = (value, fill) => {
        context.fillStyle = colour(fill);
        context.fillRect(middle - thick / 2, bottom, thick, -tall(value));
      };
      stack(total, "quiet");
      largest.forEach(({ values }, index) => {
        stack(values[bar], FILLS[index]);
        bottom -= tall(values[bar]);
      });
      const write = (text, y) => {
        const half = context.measureText(text).width / 2;
        context.fillText(text, Math.min(width - half, Math.max(half, middle)), y);
      };
      context.fillStyle = colour("soft");
      if (bar % Math.ceil(72 / wide) === 0) write(label(days[bar]), height - 4);
      if (total && (wide > 80 || bar === totals.indexOf(most))) write(format(total), height - 25 - tall(total));
    });
  });
  canvas.onpointermove = ({ offsetX }) => (canvas.title = spoken[Math.floor((offsetX / canvas.clientWidth) * totals.length)] ?? "");
  const key = (fill, text) => h("span", {}, h("i", { class: fill }), text);
  return [canvas, h("div", { class: "legend" },
    largest.map((one, index) => key(FILLS[index], one.label)),
    series.length > largest.length && key("quiet", others),
    h("span", {}, `${title}, `, zone))];
}
