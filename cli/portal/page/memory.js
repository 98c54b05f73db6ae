// What this browser has seen of a customer's record. In an honest one, logs only grow.

/** @typedef {Record<string, { height: number, length: number, root: string }[]>} Logs */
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

/** A browser without room or storage remembers nothing. @param {string} customer @param {Partial<Seen>} seen */
export function remember(customer, { network, logs = {} }) {
  try {
    localStorage.setItem(keyOf(customer), JSON.stringify({ network, logs }));
  } catch { /* It compares with less next time. */ }
}
