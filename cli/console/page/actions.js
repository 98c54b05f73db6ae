// Buttons that wait for the server, and saving what it sends. A link cannot send a key in a header.
import { h } from "./draw.js";

/**
 * Draws a button that is disabled while `work` runs, and is followed by the message of its failure.
 * @param {string} label
 * @param {(button: HTMLButtonElement) => Promise<unknown>} work
 * @param {string} [kind] its class
 */
export function action(label, work, kind) {
  const failure = h("span", { class: "bad", role: "alert" });
  async function onclick() {
    failure.remove();
    button.disabled = true;
    try {
      await work(button);
    } catch (error) {
      failure.textContent = /** @type {Error} */ (error).message;
      button.after(failure);
    }
    button.disabled = false;
  }
  const button = h("button", { type: "button", class: kind, onclick }, label);
  return button;
}

/**
 * @param {Blob} content
 * @param {string} name
 */
export function save(content, name) {
  // As HTML, it could be opened as a page of this origin.
  const href = URL.createObjectURL(new Blob([content], { type: "application/octet-stream" }));
  h("a", { href, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(href), 60_000);
}
