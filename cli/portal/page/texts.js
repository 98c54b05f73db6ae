// The page's language: its texts, and how it writes numbers and days.

/** @type {Record<string, string>} */
export const LANGUAGES = { en: "English", de: "Deutsch" };
/** @type {Record<string, string>} */
let texts = {};

/** @param {string} language */
export async function setLanguage(language) {
  texts = await (await fetch(new URL(`../texts/${language}.json`, import.meta.url))).json();
  document.documentElement.lang = language;
}

/**
 * Returns a text with each `{name}` replaced by its value.
 * @param {string} key
 * @param {Record<string, string | number>} [values]
 */
export const t = (key, values = {}) => (texts[key] ?? key).replace(/\{(\w+)\}/g, (_, name) => String(values[name]));

/** @param {Error} error one of `request` */
export const errorText = ({ message }) => texts[`error.${message}`] ?? t("error.unavailable");

/**
 * Words the failure of a request.
 * @template T
 * @param {Promise<T>} request
 */
export const worded = (request) => request.catch((error) => Promise.reject(new Error(errorText(error))));

/**
 * Writes a decimal number exactly, with the decimals that it has.
 * @param {string} amount
 * @param {string} currency
 */
export function money(amount, currency) {
  const decimals = amount.split(".")[1]?.length ?? 0;
  const options = { currency, minimumFractionDigits: decimals, maximumFractionDigits: decimals };
  return new Intl.NumberFormat(texts.locale, { style: "currency", ...options }).format(/** @type {`${number}`} */ (amount));
}

/**
 * Writes an amount that may be far below a cent with three digits that count, or more.
 * @param {string | number} amount
 * @param {string} currency
 */
export function smallMoney(amount, currency) {
  const decimals = Math.min(6, Math.max(2, 2 - Math.floor(Math.log10(Number(amount)))));
  return money(Number(amount).toFixed(decimals).replace(/(\.\d\d\d*?)0+$/, "$1"), currency);
}

/** @param {string | number} number a decimal number or a fraction, such as `1/3` */
export const quantity = (number) => ratio(number).toLocaleString(texts.locale, { maximumFractionDigits: 4 });

/** Reads a number that may be a fraction. @param {string | number} number */
export function ratio(number) {
  const [above, below = 1] = String(number).split("/").map(Number);
  return above / below;
}

/**
 * @param {string} day such as `2026-12-01`
 * @param {Intl.DateTimeFormatOptions} [options]
 */
export const date = (day, options = { dateStyle: "medium" }) =>
  new Date(day).toLocaleDateString(texts.locale, { ...options, timeZone: "UTC" });

/** @param {string} day @param {string} last */
export const period = (day, last) =>
  new Intl.DateTimeFormat(texts.locale, { dateStyle: "medium", timeZone: "UTC" }).formatRange(new Date(day), new Date(last));

/** @param {number | string} time shown in this browser's time zone */
export const moment = (time) => new Date(time).toLocaleString(texts.locale, { dateStyle: "medium", timeStyle: "short" });

/** @param {number} milliseconds */
export function duration(milliseconds) {
  const seconds = Math.round(milliseconds / 1000);
  const parts = [[Math.floor(seconds / 86400), "d"], [Math.floor(seconds / 3600) % 24, "h"], [Math.floor(seconds / 60) % 60, "min"], [seconds % 60, "s"]];
  const first = parts.findIndex(([number]) => number);
  return parts.slice(first).slice(0, 2).map(([number, unit]) => `${number}\u00a0${t(`time.${unit}`)}`).join(" ");
}

/** @param {import("./server.js").Group} group */
export function groupName(group) {
  if (typeof group === "string") return t(`group.${group}`);
  return "reading" in group ? t("group.reading", { name: group.reading }) : group.service;
}
