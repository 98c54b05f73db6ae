// Runs the verifier in a web worker, so that the page stays responsive.
import { bind } from "../../console/page/abi.js";

const compiled = WebAssembly.compileStreaming(fetch("../../verifier.wasm"));

self.onmessage = async ({ data, ports: [port] }) => {
  try {
    // A new instance gives the memory of the last answer back.
    const { putText, textOf } = bind(await WebAssembly.instantiate(await compiled));
    port.postMessage(JSON.parse(textOf("check-account", ...data.flatMap(putText))));
  } catch {
    port.postMessage({});
  }
};
