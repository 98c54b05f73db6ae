// Keeps the console's key. Local storage belongs to one port, but a cookie would go to every server on this host.

const [, first, given] = location.pathname.split("/");
if (first === "enter") {
  localStorage.setItem("key", given);
  history.replaceState(null, "", "/");
}
// Another tab has got the key of a new console.
addEventListener("storage", ({ key }) => key === "key" && location.reload());

// Every request for data goes to a path below this one.
export const KEYED = `/key/${localStorage.getItem("key")}`;

// The `actor` whose console this is, and the `flags` that commands need to act for it. It is null without the right key.
export const viewer = fetch(`${KEYED}/viewer.json`).then((answer) => answer.json()).catch(() => null);
