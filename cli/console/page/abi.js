// Calls the verifier by the component model's canonical ABI: a string is UTF-8, passed as a pointer and a length.

/** @typedef {Record<string, CallableFunction> & { memory: WebAssembly.Memory }} Exports */

/** @param {WebAssembly.Instance} instance */
export function bind(instance) {
  const wasm = /** @type {Exports} */ (instance.exports);

  /** @param {Uint8Array} bytes */
  function put(bytes) {
    const place = wasm.cabi_realloc(0, 0, 1, bytes.length) >>> 0;
    new Uint8Array(wasm.memory.buffer, place, bytes.length).set(bytes);
    return [place, bytes.length];
  }

  /** @param {string} text */
  const putText = (text) => put(new TextEncoder().encode(text));

  /**
   * Calls an export that returns a string.
   * @param {string} name
   * @param {number[]} values
   */
  function textOf(name, ...values) {
    const result = wasm[name](...values) >>> 0;
    const [place, length] = new Uint32Array(wasm.memory.buffer, result, 2);
    const text = new TextDecoder().decode(new Uint8Array(wasm.memory.buffer, place, length));
    wasm[`cabi_post_${name}`](result);
    return text;
  }

  return { wasm, put, putText, textOf };
}
