// Shows commands for the terminal.
import { h } from "./draw.js";
import { viewer } from "./key.js";

/**
 * Shows a command with a copy button. An `e2l` command gets the options that name this console's network and actor.
 * @param {string} text
 */
export function command(text) {
  const code = h("code", {}, text);
  viewer.then((known) => (code.textContent = text.replace(/^e2l/, () => `e2l${known?.flags ?? ""}`)));
  // A page has no clipboard over plain HTTP, except on loopback.
  const copy = () => (navigator.clipboard?.writeText(code.textContent) ?? Promise.reject()).then(
    () => (button.textContent = "Copied"),
    () => getSelection()?.selectAllChildren(code),
  );
  const button = h("button", { type: "button", onclick: copy }, "Copy");
  return h("div", { class: "command" }, code, button);
}
