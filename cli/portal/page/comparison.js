// Compares a bill with the previous one, by charge and by service, the largest change first.
import { folded, h, note, quote } from "../../console/page/draw.js";
import { numberOf } from "./overview.js";
import { item, unit } from "./prices.js";
import { groupName, money, period, quantity, ratio, t } from "./texts.js";

/** @import { Bill, Line } from "./bill.js" */
/** @import { Context } from "./server.js" */

/** @typedef {{ name: string, amount: string, line?: Line }} Part */

/** The parts add up to the bill's total. @param {Bill} bill @returns {Part[]} */
const charges = ({ statement: { lines, corrections, extras, taxes } }) => [
  ...lines.map((line) => ({ name: line.name, amount: line.amount, line })),
  ...corrections.map(({ amount }) => ({ name: t("compare.corrections"), amount })),
  ...extras.map(({ text, amount }) => ({ name: text, amount })),
  ...taxes.filter((tax) => !tax.included).map(({ name, amount }) => ({ name, amount })),
];

/**
 * A bill sums up its smallest services. So one that the other bill does not name may be in that sum, and counts towards it here too.
 * @param {Bill} bill @param {Bill} other @returns {Part[]}
 */
function services({ statement }, other) {
  const [named, rest] = [other.statement.services.map(({ group }) => groupName(group)), groupName("others")];
  return statement.services.map(({ group, amount }) => ({ name: named.includes(groupName(group)) || !named.includes(rest) ? groupName(group) : rest, amount }));
}

/** @param {number[]} numbers */
const sum = (numbers) => numbers.reduce((all, one) => all + one, 0);

/** @param {string} before @param {string} after */
const change = (before, after) => before !== after && `${before} → ${after}`;

/** Words how a charge's quantity, prices and discount have changed. @param {Part[][]} sides @param {string} currency */
function causes(sides, currency) {
  const lines = sides.map((parts) => parts.flatMap(({ line }) => line ?? []));
  const per = [...new Set(lines.flat().map(unit))];
  if (per.length !== 1 || lines.some((side) => side.length === 0)) return [];
  /** @param {(side: Line[]) => string} words */
  const of = (words) => change(words(lines[0]), words(lines[1]));
  /** @param {string[]} texts */
  const distinct = (texts) => [...new Set(texts)].join(", ");
  const used = of((side) => quantity(sum(side.map((line) => ratio(line.quantity)))));
  const price = of((side) => distinct(side.map((line) => money(line.price, currency))));
  const discount = of((side) => distinct(side.map((line) => `${quantity(line.discount ?? 0)}%`)));
  return [used && t("compare.quantity", { unit: per[0], change: used }), price && t("compare.price", { change: price }), discount && t("compare.discount", { change: discount })];
}

/** @param {Bill} earlier @param {Bill} later */
function differences(earlier, later) {
  const { currency, total } = later.statement;
  /** @param {number} amount */
  const fixed = (amount) => amount.toFixed(total.split(".")[1]?.length ?? 0);
  /** @param {number} amount */
  const signed = (amount) => `${amount < 0 ? "−" : "+"}${money(fixed(Math.abs(amount)), currency)}`;
  /** @param {(bill: Bill, other: Bill) => Part[]} partsOf */
  function rows(partsOf) {
    const groups = [partsOf(earlier, later), partsOf(later, earlier)].map((parts) => Map.groupBy(parts, ({ name }) => name));
    const changes = [...new Set(groups.flatMap((group) => [...group.keys()]))].map((name) => {
      const sides = groups.map((group) => group.get(name) ?? []);
      const [before, after] = sides.map((parts) => sum(parts.map(({ amount }) => Number(amount))));
      const amounts = sides[0].length ? change(money(fixed(before), currency), money(fixed(after), currency)) : t("compare.new");
      return { name, by: Number(fixed(after - before)), details: [amounts, ...causes(sides, currency)] };
    });
    return changes.filter(({ by }) => by !== 0).sort((one, other) => Math.abs(other.by) - Math.abs(one.by))
      .map(({ name, by, details }) => item(quote(name), details, signed(by)));
  }
  const { summary } = earlier;
  const [byCharge, byService] = [rows(charges), rows(services)];
  const title = t("compare.total", { number: numberOf(summary) });
  return [
    byCharge,
    item(title, [period(summary.first, summary.last), change(money(summary.total, currency), money(total, currency))], signed(Number(total) - Number(summary.total)), "div", { class: "item total" }),
    byService.length > 0 && [h("h2", {}, t(later.statement.taxes.some((tax) => tax.included) ? "bill.services.included" : "bill.services")), byService],
  ];
}

/** Returns the last bill before a number that is not cancelled. @param {number} number @param {Context} context */
async function previous(number, { checkedBill }) {
  for (let earlier = number - 1; earlier > 0; earlier -= 1) {
    const bill = await checkedBill(earlier);
    if (bill.summary.state !== "cancelled") return bill;
  }
  throw new Error(t("compare.none"));
}

/** The earlier bill is loaded only on demand, because its proofs can be large. @param {Bill} bill @param {Context} context */
export function comparison(bill, context) {
  const { number } = bill.summary;
  return number > 1 && h("section", { class: "card", id: "comparison" }, folded(t("compare.title"), () => {
    const box = h("div", { role: "status" }, note(t("mark.checking")));
    previous(number, context)
      .then((earlier) => differences(earlier, bill), (error) => note(error.message))
      .then((content) => box.replaceChildren(h("div", {}, content)));
    return box;
  }));
}
