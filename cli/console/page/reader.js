// Sends questions to the verifier. An answer is either proven from the genesis, or fails.
import { fetchWithKey, KEY } from "./key.js";

// A worker has no local storage, so it gets the key as its name.
const worker = new Worker(new URL("reader-worker.js", import.meta.url), { type: "module", name: KEY });
const waiting = new Map();
let lastNumber = 0;
// The highest block that this page has verified. An answer as of an older block may hide what came since.
let highest = 0;
let epoch = 0;

worker.onmessage = ({ data }) => waiting.get(data.number)?.(data);

// Asks the verifier a question. Returns `answer`, and in `verified` the block that it was verified against.
// `signal` aborts the reading. `progress` is called with the number of bytes verified so far.
export function ask(question, { signal, progress }) {
  const number = (lastNumber += 1);
  const known = highest;
  const cancel = () => worker.postMessage({ number, cancel: true });
  signal.throwIfAborted();
  signal.addEventListener("abort", cancel);
  worker.postMessage({ number, question });
  return new Promise((resolve, reject) => {
    waiting.set(number, ({ bytes, done, failed, unproven }) => {
      if (bytes) return progress?.(bytes);
      waiting.delete(number);
      signal.removeEventListener("abort", cancel);
      if (!done) return reject(Object.assign(new Error(failed), { unproven }));
      // After a resume, the blocks that were verified before may be abandoned.
      if (done.verified.epoch > epoch) [epoch, highest] = [done.verified.epoch, 0];
      done.verified.newest = Math.max(Math.min(known, highest), done.verified.newest);
      highest = Math.max(highest, done.verified.newest);
      resolve(done);
    });
  });
}

// Fetches an answer from the console's server, without verifying it.
export async function told(path, signal) {
  const response = await fetchWithKey(`/api/v1/${path}`, { signal });
  const answer = await response.json();
  if (!response.ok) throw new Error(answer.error);
  return { answer };
}
