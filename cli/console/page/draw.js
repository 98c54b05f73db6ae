// Creates the page's elements. Untrusted texts always become text nodes, never markup.

// Maximum number of characters of an untrusted text that are shown.
const LONGEST = 400;
// Maximum number of characters of a name that are shown, and how many of them come from its end.
const [LONGEST_NAME, NAME_END] = [64, 24];

export const nodes = (children) => [children].flat(Infinity).filter((child) => child != null && child !== false);

export function h(tag, attributes = {}, ...children) {
  const element = document.createElement(tag);
  for (const [key, value] of Object.entries(attributes)) {
    if (key.startsWith("on")) element.addEventListener(key.slice(2), value);
    else if (value === true) element.setAttribute(key, "");
    else if (value !== false && value != null) element.setAttribute(key, value);
  }
  element.append(...nodes(children));
  return element;
}

// Shortens an untrusted text, and neutralises the characters that change the writing direction.
function harmless(text) {
  const cut = text.length > LONGEST ? `${text.slice(0, LONGEST)}…` : text;
  return cut.replace(/[\p{Cc}\p{Cs}\p{Bidi_Control}]/gu, "\ufffd");
}

// Shows an untrusted name. A long one is cut in the middle, because the names of one service differ at their
// ends.
export function name(text) {
  const cut = text?.length > LONGEST_NAME ? `${text.slice(0, LONGEST_NAME - NAME_END)}…${text.slice(-NAME_END)}` : text;
  return h("bdi", { class: "name", title: harmless(text ?? "") }, harmless(cut || "-"));
}

// Shows an untrusted text that may wrap.
export const quote = (text) => h("bdi", { class: "quote" }, harmless(text));
export const note = (...children) => h("p", { class: "soft" }, children);
export const link = (href, ...children) => h("a", { href }, children);
export const count = (number, noun) => `${number.toLocaleString("en")} ${noun}${number === 1 ? "" : "s"}`;
export const shortId = (id) => (id.includes("/") ? id : id.slice(0, 12));
export const containerLink = (id, text) => link(`/container/${encodeURIComponent(id)}`, name(text || shortId(id)));
export const blockLink = (height) => link(`/ledger/${height}`, height);
export const transactionLink = (id) => link(`/ledger/tx/${id}`, h("code", {}, id.slice(0, 12)));
export const heading = (title, ...controls) => h("div", { class: "bar" }, h("h1", {}, title), controls);

// Draws a table. Columns are [title, cell, class]. `cell` returns the text or elements for a row.
export function table(columns, rows, empty) {
  if (!rows.length) return note(empty);
  const head = columns.map(([title, , kind]) => h("th", { class: kind, scope: "col" }, title));
  const cells = (row) => columns.map(([, cell, kind]) => h("td", { class: kind }, cell(row)));
  const body = rows.map((row) => h("tr", {}, cells(row)));
  return h("div", { class: "scroll" }, h("table", {}, h("thead", {}, h("tr", {}, head)), h("tbody", {}, body)));
}

// Draws a list of [title, value] pairs. Pairs without a value are left out.
export const facts = (pairs) =>
  h("dl", {}, pairs.filter(([, value]) => value).map(([title, value]) => [h("dt", {}, title), h("dd", {}, value)]));

// Draws a collapsed section, whose content is created only when it is opened.
export function folded(summary, content) {
  const details = h("details", {}, h("summary", {}, summary));
  details.addEventListener("toggle", () => details.append(...nodes(content())), { once: true });
  return details;
}

export function share(part, all) {
  const bar = h("span", { class: "share" });
  bar.style.width = `${all > 0 ? (100 * part) / all : 0}%`;
  return bar;
}

// Draws key figures in large type, each given as [value, caption, class].
export const numbers = (all) =>
  h("div", { class: "numbers" }, all.map(([value, what, kind]) => h("div", {}, h("b", { class: kind }, value), what)));

// Creates a canvas that fills its container's width. `draw` gets the context, the width and height in CSS
// pixels, and a function that looks up a colour of the style sheet. It is called again when the width or the
// colours change.
export function picture(height, label, draw) {
  const canvas = h("canvas", { role: "img", "aria-label": label });
  canvas.style.height = `${height}px`;
  canvas.redraw = () => {
    const width = canvas.clientWidth;
    if (!width) return;
    [canvas.width, canvas.height] = [width * devicePixelRatio, height * devicePixelRatio];
    const context = canvas.getContext("2d");
    const style = getComputedStyle(canvas);
    context.scale(devicePixelRatio, devicePixelRatio);
    context.font = "12px system-ui, sans-serif";
    draw(context, width, height, (colour) => style.getPropertyValue(`--${colour}`));
  };
  new ResizeObserver(canvas.redraw).observe(canvas);
  return canvas;
}

matchMedia("(prefers-color-scheme: dark)").addEventListener("change", () => {
  document.querySelectorAll("canvas").forEach((canvas) => canvas.redraw());
});
