// Computes the portal's answers again from their proofs.

const worker = new Worker(new URL("worker.js", import.meta.url), { type: "module" });

/**
 * Returns the `answer` that the proofs yield with their `height`, or why they have `failed`. It has neither if this browser
 * cannot run the verifier.
 * @param {{ ask: string }} question
 * @param {string} proofs
 * @param {string} genesis
 * @returns {Promise<{ answer?: object, height?: number, failed?: string }>}
 */
export function check(question, proofs, genesis) {
  const { port1, port2 } = new MessageChannel();
  // The portal lists only the first runs of a line.
  const whole = question.ask === "bill" ? { ...question, runs: 2 ** 31 } : question;
  worker.postMessage([JSON.stringify(whole), proofs, genesis], [port2]);
  return new Promise((resolve) => (port1.onmessage = ({ data }) => resolve(data)));
}
