// What a provider with many customers has billed.
import { state } from "./bills.js";
import { command, count, h, link, name, note, numbers, share, table } from "./draw.js";
import { ask } from "./reader.js";

// The answer is null if the viewer has few customers.
export const askCustomers = (listed, options) => ask({ ask: "customers", listed, now: Date.now() }, options);

export const customers = ({ count: all, unbilled, month, bills, total, largest }) => [
  numbers([
    month && [total, `billed for ${month}, with tax`],
    [all.toLocaleString("en"), all === 1 ? "customer" : "customers"],
  ].filter(Boolean)),
  unbilled > 0 && [
    h("p", { class: "warn" }, `The month-end is due for ${count(unbilled, "customer")}.`),
    command("e2l statement draft --all"),
  ],
  table([
    ["Largest bills", (bill) => link(`/bills/${bill.tariff}/${bill.number}`, name(bill.tariff.split("/")[1]))],
    ["State", (bill) => state(bill.state), "minor"],
    ["Total", (bill) => [name(bill.total), ` ${bill.currency}`], "right"],
    ["", (bill) => share(Number(bill.total), Number(largest[0].total)), "wide minor"],
  ], largest, "No bill was issued yet."),
  bills > largest.length && note(`These are ${largest.length} of ${bills.toLocaleString("en")}. \`e2l statement list\` has all.`),
];
