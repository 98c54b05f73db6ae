// Talks to the portal. The link's secret arrives as the address's fragment, and travels only in a header.

/** Moves a secret from the address into this tab's storage. Returns whether there was one. */
export function takeSecret() {
  const [, secret, view] = location.hash.match(/^#([0-9a-f]+)(\/.*)?$/) ?? [];
  if (!secret) return false;
  sessionStorage.setItem("secret", secret);
  history.replaceState(null, "", `#${view ?? "/"}`);
  return true;
}

takeSecret();

/**
 * Sends a request about the link's account. It fails with the portal's code as the error's message.
 * @param {string} path
 * @param {string} [method]
 * @param {object} [body]
 */
export async function request(path, method = "GET", body) {
  const headers = { authorization: `Bearer ${sessionStorage.getItem("secret")}` };
  const response = await fetch(`account${path}`, { method, headers, body: JSON.stringify(body) }).catch(() => null);
  if (response?.ok) return response;
  throw new Error((await response?.json().catch(() => null))?.code ?? "unavailable");
}

/**
 * Changes some preferences, and returns all. The provider's panel may have changed the others since the page was loaded.
 * @param {Partial<Preferences>} change
 * @returns {Promise<Preferences>}
 */
export async function prefer(change) {
  const { preferences } = await (await request("")).json();
  return (await request("/preferences", "PUT", { ...preferences, ...change })).json();
}

/** @typedef {{ budget: string | null, language: string | null }} Preferences */

/**
 * @typedef {object} Holder
 * @property {string} customer
 * @property {string} name
 * @property {string | null} email
 * @property {number} expires
 * @property {Preferences} preferences
 * @property {string} network
 * @property {string} genesis
 */

/** @typedef {{ name: string, has_logo: boolean, language: string }} Provider */
/** @typedef {{ net: string, tax: string, total: string }} Sums */
/** @typedef {{ service: string } | { reading: string } | string} Group */
/** @typedef {Sums & { number: number, first: string, last: string, issued: string, due: string | null, state: string, height: number, invoice_number: string, left: string,
 *   credit_notes: { place: number, number: string, date: string, total: string, text: string | null }[] }} Summary */

/**
 * What every view gets.
 * @typedef {object} Context
 * @property {Holder} holder
 * @property {Provider} provider
 * @property {HTMLElement} mark says whether this browser has checked the view
 * @property {number} backedUp bills above this height cannot be opened yet
 * @property {() => Promise<void>} reload
 * @property {(number: number) => Promise<import("./bill.js").Bill>} checkedBill fails unless the bill follows from its proofs, where it has any
 */
