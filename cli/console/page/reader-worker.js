// Runs the verifier in a web worker, so that the page stays responsive. The worker fetches the peers'
// answers, and the verifier checks them against the genesis.
import { bind } from "./abi.js";

const headers = { authorization: `Bearer ${self.name}` };
let wasm, put, putText, textOf;

// Retries a request. A browser drops its requests when the machine's network changes, even those to loopback.
const retried = (load, tries = 3) => load().catch(async (error) => {
  if (tries === 1) throw error;
  await new Promise((resolve) => setTimeout(resolve, 300));
  return retried(load, tries - 1);
});

const ready = (async () => {
  const [module, trusted] = await retried(() => Promise.all([
    WebAssembly.instantiateStreaming(fetch("verifier.wasm")),
    fetch("/trusted.json", { headers }).then((answer) => answer.text()),
  ]));
  ({ wasm, put, putText, textOf } = bind(module.instance));
  const why = textOf("trust", ...putText(trusted));
  if (why) throw new Error(`The genesis or the checkpoint cannot be trusted: ${why}`);
})();

const PAGES = "logs?pages=";
// Small pages of logs are fetched together, up to these bounds.
const MOST_PAGES = 48;
const MOST_ENTRIES = 2000;
// The numbers of the questions whose answers the page still wants.
const wanted = new Set();

async function reasonOf(response) {
  return response.headers.get("content-type") === "application/json" ? (await response.json()).error : response.text();
}

function fetchProof(path) {
  const fetched = retried(async () => {
    const response = await fetch(`/api/v1/proofs/${path}`, { headers, cache: "no-store" });
    return response.ok ? { content: await response.arrayBuffer() } : { why: await reasonOf(response) };
  });
  return fetched.catch(() => ({ why: "The console's program does not answer. Is `e2l console` still running?" }));
}

// Combines the verifier's requests into few HTTP requests.
function requestsFor(needs) {
  const requests = [];
  let open = null;
  for (const { id, path } of needs) {
    const entries = path.startsWith(PAGES) ? Number(path.split(".").at(-1)) : Infinity;
    if (open && open.ids.length < MOST_PAGES && open.entries + entries <= MOST_ENTRIES) {
      open.path += `,${path.slice(PAGES.length)}`;
      open.entries += entries;
      open.ids.push(id);
    } else {
      requests.push((open = { path, entries, ids: [id] }));
    }
  }
  return requests;
}

// Passes a response to the verifier. It consists of parts, each prefixed by its length (u32, little-endian).
// Log pages that were fetched together get one part each.
function deliver(reading, ids, { content, why }) {
  if (!content) return ids.forEach((id) => wasm.fail(reading, id, ...putText(why)));
  let offset = 0;
  for (const id of ids) {
    const length = ids.length === 1 ? content.byteLength : 4 + new DataView(content).getUint32(offset, true);
    wasm.answer(reading, id, ...put(new Uint8Array(content, offset, length)));
    offset += length;
  }
}

async function read(number, question) {
  await ready;
  const reading = wasm.begin(...putText(JSON.stringify(question)));
  const underWay = new Map();
  // `busy` is the verifier's computing time, without the time spent waiting for the peer.
  let [bytes, busy] = [0, 0];
  for (;;) {
    const began = performance.now();
    const step = JSON.parse(textOf("go-on", reading));
    busy += performance.now() - began;
    if (step.done) step.done.verified.busy = busy;
    if (!step.needs) return step;
    for (const { path, ids } of requestsFor(step.needs)) {
      const fetched = wanted.has(number) ? fetchProof(path) : Promise.resolve({ why: "cancelled" });
      underWay.set(ids, fetched.then((result) => [ids, result]));
    }
    if (!underWay.size) return { failed: "The verifier waits for nothing. Reload the page, and report this as a defect." };
    const [ids, result] = await Promise.race(underWay.values());
    underWay.delete(ids);
    deliver(reading, ids, result);
    bytes += result.content?.byteLength ?? 0;
    if (bytes > 1e6) postMessage({ number, bytes });
  }
}

onmessage = async ({ data: { number, question, cancel } }) => {
  if (!cancel) {
    wanted.add(number);
    const result = await read(number, question).catch((error) => ({
      failed: `The verifier has stopped (${error.message}). Reload the page; if it lacked memory, choose a shorter period.`,
    }));
    postMessage({ number, ...result });
  }
  wanted.delete(number);
};
