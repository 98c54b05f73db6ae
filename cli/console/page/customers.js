// What a provider with many customers has billed.
import { state } from "./bills.js";
import { command } from "./command.js";
import { count, h, link, name, note, numbers, share, table } from "./draw.js";
import { ask } from "./reader.js";

/** @typedef {{ tariff: string, number: number, total: string, currency: string, state: string }} Bill */

/**
 * The answer is null if the viewer has few customers.
 * @param {number} listed
 * @param {{ signal: AbortSignal, progress: (bytes: number) => void }} options
 */
export const askCustomers = (listed, options) => ask({ ask: "customers", listed, now: Date.now() }, options);

/** @param {Bill[]} largest @returns {[string, (bill: Bill) => unknown, string?][]} */
const columns = (largest) => [
  ["Largest bills", (bill) => link(`/bills/${bill.tariff}/${bill.number}`, name(bill.tariff.split("/")[1]))],
  ["State", (bill) => state(bill.state), "minor"],
  ["Total", (bill) => [name(bill.total), ` ${bill.currency}`], "right"],
  ["", (bill) => share(Number(bill.total), Number(largest[0].total)), "wide minor"],
];

/** @param {{ count: number, unbilled: number, month: string | null, bills: number, total: string, largest: Bill[] }} answer */
export const customers = ({ count: all, unbilled, month, bills, total, largest }) => [
  numbers([
    month && [total, `billed for ${month}, with tax`],
    [all.toLocaleString("en"), all === 1 ? "customer" : "customers"],
  ].filter(Boolean)),
  unbilled > 0 && [
    h("p", { class: "warn" }, `The month-end is due for ${count(unbilled, "customer")}.`),
    command("e2l statement draft --all"),
  ],
  table(columns(largest), largest, "No bill was issued yet."),
  bills > largest.length && note(`These are ${largest.length} of ${bills.toLocaleString("en")}. `, h("code", {}, "e2l statement list"), " has all."),
];
