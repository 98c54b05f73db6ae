// What this browser has seen of a customer's record. In an honest one, logs only grow.

/** @typedef {Record<string, { height: number, length: number, root: string }>} Logs */
/** @typedef {{ network?: string, logs: Logs }} Seen */

const keyOf = (/** @type {string} */ customer) => `seen ${location.pathname} ${customer}`;

/** @param {string} customer @returns {Seen} */
export function recall(customer) {
  try {
    return JSON.parse(localStorage.getItem(keyOf(customer)) ?? "");
  } catch {
    return { logs: {} };
  }
}

/**
 * Adds to what was seen `before`. A browser without room or storage remembers nothing.
 * @param {string} customer
 * @param {Partial<Seen>} seen
 * @param {Logs} [before]
 */
export function remember(customer, { network, logs = {} }, before = {}) {
  const grown = Object.entries(logs).filter(([name, { length }]) => length >= (before[name]?.length ?? 1));
  try {
    localStorage.setItem(keyOf(customer), JSON.stringify({ network, logs: { ...before, ...Object.fromEntries(grown) } }));
  } catch { /* It compares with less next time. */ }
}
