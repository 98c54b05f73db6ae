// Computes the portal's answers again from their proofs.

const worker = new Worker(new URL("worker.js", import.meta.url), { type: "module" });

/**
 * Returns the `answer` that the proofs yield with their `height`, or why they have `failed`. It has neither if this browser
 * cannot run the verifier. It has the name of a log that has `changed` since it was `seen`.
 * @param {{ ask: string }} question
 * @param {string} proofs
 * @param {string} genesis
 * @param {object} seen
 * @returns {Promise<{ answer?: object, height?: number, failed?: string, network?: string, logs?: import("./memory.js").Logs, changed?: string }>}
 */
export function check(question, proofs, genesis, seen) {
  const { port1, port2 } = new MessageChannel();
  // The portal lists only the first runs of a line.
  const whole = question.ask === "bill" ? { ...question, runs: 2 ** 31 } : question;
  worker.postMessage([JSON.stringify(whole), proofs, genesis, JSON.stringify(seen)], [port2]);
  return new Promise((resolve) => (port1.onmessage = ({ data }) => resolve(data)));
}
