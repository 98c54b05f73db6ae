// Shows a plan's prices, and what is announced.
import { h, quote } from "../../console/page/draw.js";
import { date, money, quantity, t } from "./texts.js";

/**
 * @typedef {object} Rate
 * @property {string} name
 * @property {string} per
 * @property {string} price
 * @property {string} [basis]
 * @property {string} [of]
 * @property {string} [free]
 * @property {{ above: string, price: string }[]} [tiers]
 * @property {string} [default_limit]
 * @property {string} paused
 * @property {number} minimum_seconds
 */

/**
 * @typedef {object} Prices
 * @property {string} from
 * @property {boolean} is_coming
 * @property {string} plan
 * @property {string | null} discount
 * @property {Rate[]} lines
 * @property {{ name: string, percent: string }[]} taxes
 */

/** @param {{ per: string, basis?: string }} rate */
export const unit = ({ per, basis }) => (basis ? t("unit.requested", { unit: t(`unit.${per}`) }) : t(`unit.${per}`));

/** @param {unknown} what @param {unknown[]} details @param {unknown} amount @param {string} [tag] @param {object} [attributes] */
export const item = (what, details, amount, tag = "div", attributes = {}) =>
  h(tag, { class: "item", ...attributes }, h("div", {}, what, details.filter(Boolean).map((text) => h("small", {}, text))), h("div", {}, amount));

/** @param {Rate} rate @param {string} currency */
const conditions = (rate, currency) => [
  rate.of && t("plan.of", { selector: rate.of }),
  rate.free && t("plan.free", { quantity: quantity(rate.free) }),
  ...(rate.tiers ?? []).map((tier) => t("plan.tier", { quantity: quantity(tier.above), price: money(tier.price, currency) })),
  rate.default_limit && t(rate.default_limit === "host" ? "plan.limit.host" : "plan.limit", { limit: rate.default_limit }),
  rate.paused !== "1" && t("plan.paused", { percent: quantity(100 * Number(rate.paused)) }),
  rate.minimum_seconds > 0 && t("plan.minimum", { seconds: rate.minimum_seconds }),
];

/** @param {Prices} prices @param {Prices | undefined} before @param {string} currency */
export function plan(prices, before, currency) {
  const lines = prices.lines.map((rate) => {
    const old = before?.lines.find((one) => one.name === rate.name && one.per === rate.per && one.price !== rate.price);
    const price = t("plan.price", { price: money(rate.price, currency), unit: unit(rate) });
    return item(quote(rate.name), conditions(rate, currency), [price, old && h("small", { class: "right" }, t("plan.before", { price: money(old.price, currency) }))]);
  });
  const taxes = prices.taxes.map((tax) => t("plan.tax", { percent: quantity(tax.percent), name: tax.name }));
  return h("section", { class: "card" },
    h("h2", {}, t(prices.is_coming ? "plan.coming" : "plan.title", { plan: prices.plan, day: date(prices.from) })),
    lines,
    h("p", { class: "soft" }, [prices.discount && t("plan.discount", { percent: quantity(prices.discount) }), ...taxes].filter(Boolean).join(" ")));
}
