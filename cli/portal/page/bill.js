// One bill: its lines with their runs, and what the customer can do about it.
import { action, save } from "../../console/page/actions.js";
import { folded, h, name, note, numbers, quote, table } from "../../console/page/draw.js";
import { comparison } from "./comparison.js";
import { card, credited, form, isDue, numberOf, state } from "./overview.js";
import { item, step, unit } from "./prices.js";
import { request } from "./server.js";
import { date, duration, groupName, moment, money, period, quantity, t, worded } from "./texts.js";

/** @import { Context, Group, Summary } from "./server.js" */

/** @typedef {{ name: string, quantity: string, since: number | null, until: number | null }} Run */
/** @typedef {{ count: number, names: string[] }} Named */
/** @typedef {{ line?: number, reason?: string, text?: string }} Deed */

/**
 * @typedef {object} Line
 * @property {string} name
 * @property {string} per
 * @property {string} [basis]
 * @property {string} since
 * @property {number} tariff_version
 * @property {string} quantity
 * @property {string} price
 * @property {string} amount
 * @property {string} [discount]
 * @property {string} [model]
 * @property {{ name: string, count: number, lapsed?: Named, late?: Named }} [reading]
 * @property {boolean} [minimum]
 * @property {number} [step_seconds]
 * @property {string} [above_caps]
 * @property {{ above: string, price: string, quantity: string }[]} [tiers]
 */

/**
 * @typedef {object} Bill
 * @property {Summary} summary
 * @property {{ issuer: string, tariff: string, invoice?: { payment?: string, iban?: string, seller: { country?: string } }, customer: string, currency: string, net: string, total: string, lines: Line[], services: { group: Group, amount: string }[],
 *   corrections: { statement: number, line: number, name: string, amount: string }[], extras: { text: string, amount: string }[],
 *   taxes: { name: string, percent: string, category?: string, included?: boolean, amount: string }[] }} statement
 * @property {{ verdict: string, reasons: { code: string, text: string }[] }} verdict
 * @property {Run[][]} runs
 * @property {number[]} run_counts
 * @property {Record<number, [string, string][]>} disputes
 * @property {{ deed: Record<string, Deed>, time: number, tx_id: string }[]} said
 * @property {{ text: string }[]} notes
 */

const MAX_TEXT_BYTES = 256;
const [RUNS_AT_FIRST, RUNS_AT_ONCE] = [10, 1000];
// The page says these in its own places.
const SAID_ELSEWHERE = ["issuer-only", "disputed", "added-charges", "credited"];

/** @param {Summary} bill */
const isOpen = ({ state }) => !["accepted", "cancelled"].includes(state);

/** @param {Bill} bill */
const includesTaxes = ({ statement }) => statement.taxes.some((tax) => tax.included);

/** @param {Bill} bill @param {number} number of the line */
function runs(bill, number) {
  const count = bill.run_counts[number - 1] ?? 0;
  const [box, line] = [h("div"), bill.statement.lines[number - 1]];
  /** @param {number} shown */
  function draw(shown) {
    // The verifier may have added the rest since the last call.
    const listed = bill.runs[number - 1].slice(0, shown);
    box.replaceChildren(table([
      [t("runs.container"), (/** @type {Run} */ run) => [name(run.name), h("small", {}, run.since ? moment(run.since) : t("runs.unsure"))]],
      [t("runs.duration"), (/** @type {Run} */ run) => run.since && run.until && duration(run.until - run.since), "right"],
      [[t("runs.quantity"), line && h("small", {}, unit(line))], (/** @type {Run} */ run) => quantity(run.quantity), "right"],
    ], listed, ""));
    const more = h("button", { type: "button", class: "plain", onclick: () => draw(shown + RUNS_AT_ONCE) }, t("runs.more"));
    box.append(note(t("runs.shown", { shown: quantity(listed.length), count: quantity(count), zone: Intl.DateTimeFormat().resolvedOptions().timeZone }), " ", listed.length < count && more));
  }
  if (count > 0) draw(RUNS_AT_FIRST);
  return box;
}

/** @param {Bill} bill @param {Context} context @param {string} path @param {string} method @param {object} [body] */
async function send(bill, { reload }, path, method, body) {
  await worded(request(`/bills/${bill.summary.number}${path}`, method, body));
  await reload();
}

/** @param {Bill} bill @param {Context} context @param {number} line */
function disputeForm(bill, context, line) {
  const isReply = line in bill.disputes;
  const hint = t(isReply ? "dispute.again" : "dispute.reason");
  const input = h("input", { placeholder: hint, "aria-label": hint, maxlength: MAX_TEXT_BYTES });
  const button = action(t("dispute.send"), async () => {
    const reason = input.value.replace(/[\s\p{Cc}]+/gu, " ").trim().toWellFormed();
    const count = new TextEncoder().encode(reason).length - MAX_TEXT_BYTES;
    if (!reason || count > 0) throw new Error(t(reason ? "dispute.long" : "dispute.empty", { count }));
    // A line has one dispute at a time. If this fails, so does the next request, unless the dispute is withdrawn already.
    if (isReply) await request(`/bills/${bill.summary.number}/disputes/${line}`, "DELETE").catch(() => null);
    await send(bill, context, "/disputes", "POST", { line, reason });
  });
  return form(input, button);
}

/** @param {Bill} bill @param {Context} context @param {number} line */
function thread(bill, context, line) {
  const [[, reason], ...answers] = bill.disputes[line];
  return h("div", { class: "thread" },
    h("p", {}, h("b", {}, t("dispute.you")), " ", quote(reason)),
    answers.map(([, text]) => h("p", {}, h("b", {}, `${context.provider.name}:`), " ", quote(text))),
    answers.length ? disputeForm(bill, context, line) : note(t("dispute.waiting")),
    h("p", {}, action(t("dispute.withdraw"), () => send(bill, context, `/disputes/${line}`, "DELETE"), "plain")));
}

/** @param {string} key @param {Named | undefined} series */
const named = (key, series) => series && quote(t(key, { names: series.names.join(", "), count: quantity(series.count) }));

/** @param {Line} line @param {Bill["statement"]} statement */
function lineDetails(line, { lines, currency }) {
  /** @param {{ quantity: string, price: string }} part */
  const times = (part) => Number(part.price)
    ? `${quantity(part.quantity)} × ${t("plan.price", { price: money(part.price, currency), unit: unit(line) })}`
    : t("bill.free", { quantity: quantity(part.quantity), unit: unit(line) });
  return [
    ...(line.minimum ? [t("bill.minimum", { price: money(line.price, currency) })] : (line.tiers ?? [line]).map(times)),
    line.model && quote(t("plan.model", { model: line.model })),
    step(line),
    line.above_caps && t("bill.above_caps", { quantity: quantity(line.above_caps), unit: unit(line) }),
    line.reading && t("bill.readings", { name: line.reading.name, count: quantity(line.reading.count) }),
    named("bill.readings.lapsed", line.reading?.lapsed),
    named("bill.readings.late", line.reading?.late),
    lines.some((other) => other.tariff_version !== line.tariff_version) && t("bill.from", { time: moment(line.since) }),
    line.discount && t("plan.discount", { percent: quantity(line.discount) }),
  ];
}

/** @param {Bill} bill @param {Context} context */
function amounts(bill, context) {
  const { statement, disputes, summary } = bill;
  const { lines, corrections, extras, taxes, currency } = statement;
  let count = 0;
  /** @param {string} text @param {unknown[]} details @param {string} amount */
  function row(text, details, amount) {
    const number = (count += 1);
    const title = [`${number}. `, quote(text), disputes[number] && h("span", { class: "badge" }, t("state.disputed"))];
    const head = item(title, details, money(amount, currency), "summary");
    const line = h("details", { class: "line", id: `line-${number}`, open: number in disputes }, head);
    const content = () => h("div", {}, disputes[number] && thread(bill, context, number), runs(bill, number), isOpen(summary) && !disputes[number] && disputeForm(bill, context, number));
    if (line.open) line.append(content());
    else line.addEventListener("toggle", () => line.append(content()), { once: true });
    return line;
  }
  return [
    lines.map((line) => row(line.name, lineDetails(line, statement), line.amount)),
    corrections.map((one) => row(one.name, [t("bill.correction", { number: one.statement, line: one.line })], one.amount)),
    extras.map((one) => row(one.text, [t("bill.extra", { provider: context.provider.name })], one.amount)),
    taxes.length > 0 && item(t(includesTaxes(bill) ? "bill.net.included" : "bill.net"), [], money(statement.net, currency)),
    taxes.map((tax) => row(t("bill.tax", { name: tax.name, percent: quantity(tax.percent) }),
      [tax.category && tax.category !== "standard" ? t(`vat.${tax.category}`) : tax.included && t("bill.tax.included")], tax.amount)),
    item(t("bill.total"), [], money(statement.total, currency), "div", { class: "item total" }),
  ];
}

/** @param {Bill} bill @param {Context} context */
function history({ said, summary, statement }, { provider }) {
  const rows = said.map(({ deed, time, tx_id }) => {
    const [[kind, { line = 0, reason, text }]] = Object.entries(deed);
    const receipt = async () => save(await (await worded(request(`/bills/${summary.number}/receipts/${tx_id}`))).blob(), `receipt-${statement.customer}-${tx_id.slice(0, 12)}.json`);
    const words = reason || text;
    return item(t(`deed.${kind}`, { line, provider: provider.name }), [words && quote(words), moment(time)], kind !== "issue" && action(t("receipt"), receipt, "plain"));
  });
  return card(t("history.title"), rows, rows.length > 1 && note(t("history.note")));
}

/** @param {Bill} bill @param {number} [place] of a credit note */
function downloads({ summary, statement }, place) {
  /** @param {string} format */
  const download = (format) => async () => {
    const file = await worded(request(`/bills/${summary.number}/file?format=${format}${place ? `&credit_note=${place}` : ""}`));
    save(await file.blob(), `${statement.customer}-${summary.number}${place ? `-C${place}` : ""}.${format}`);
  };
  return [action(t("bill.download"), download("pdf")), statement.invoice?.seller.country && action(t("bill.download.xml"), download("xml"), "plain"), action(t("bill.download.html"), download("html"), "plain")];
}

/** @param {Bill} bill */
function creditNotes(bill) {
  const rows = bill.summary.credit_notes.map(({ place, number, date: day, total, text }) => [
    item(quote(number), [text ? quote(text) : t("bill.cancellation"), date(day)], money(total, bill.statement.currency)),
    h("div", { class: "buttons" }, downloads(bill, place)),
  ]);
  return rows.length > 0 && card(t("bill.credit_notes"), rows);
}

/** @param {Bill} bill @param {Context} context */
export function bill(bill, context) {
  const { summary, statement, verdict, notes } = bill;
  const reasons = verdict.reasons.filter(({ code }) => !SAID_ELSEWHERE.includes(code));
  const { payment, iban } = statement.invoice ?? {};
  const accept = () => (confirm(t("bill.confirm", { total: money(summary.total, statement.currency) })) ? send(bill, context, "/accept", "POST") : Promise.resolve());
  const mayAccept = ["issued", "answered"].includes(summary.state) && verdict.verdict !== "invalid";
  return [
    h("p", {}, h("a", { href: "#/" }, `‹ ${t("back")}`)),
    h("h1", {}, t("bill.title", { number: numberOf(summary) }), " ", state(summary)),
    h("div", { class: "subtitle" }, h("span", { class: "soft" }, period(summary.first, summary.last)), context.mark),
    Object.entries(Object.groupBy(reasons, ({ code }) => code)).map(([code, all]) =>
      h("div", { class: "notice bad", role: "alert" }, h("b", {}, t(`reason.${code}`)), all?.map(({ text }) => h("small", { lang: "en" }, quote(text))))),
    h("section", { class: "card" },
      numbers([[money(summary.total, statement.currency), isDue(summary) ? t("bill.due", { day: date(summary.due ?? "") }) : t("bill.issued", { day: date(summary.issued) })]]),
      h("p", {}, t("bill.number", { name: summary.invoice_number })),
      summary.left !== summary.total && h("p", {}, h("b", {}, credited(summary, statement.currency))),
      isDue(summary) && verdict.verdict !== "invalid" && [payment, iban && t("bill.transfer", { iban })].map((text) => text && h("p", {}, quote(text))),
      h("div", { class: "buttons" }, mayAccept && action(t("bill.accept"), accept, "primary"), downloads(bill))),
    creditNotes(bill),
    comparison(bill, context),
    card(t("bill.lines"), amounts(bill, context), note(t(isOpen(summary) ? "bill.hint.dispute" : "bill.hint")),
      statement.lines.some((line) => line.reading) && note(t("reading.note", { provider: context.provider.name })),
      folded(t("bill.notes"), () => notes.map(({ text }) => h("small", { lang: "en" }, quote(text))))),
    statement.services.length > 0 && card(t(includesTaxes(bill) ? "bill.services.included" : "bill.services"), statement.services.map(({ group, amount }) => item(quote(groupName(group)), [], money(amount, statement.currency)))),
    history(bill, context),
  ];
}
