// Stores the console's access key in local storage. That belongs to one port, whereas a cookie would go to
// every server on this host.

const [, first, given] = location.pathname.split("/");
if (first === "enter") {
  localStorage.setItem("key", given);
  history.replaceState(null, "", "/");
}
// Reload when another tab has stored the key of a newly started console.
addEventListener("storage", ({ key }) => key === "key" && location.reload());

// The path prefix of every request for data. It contains the access key.
export const KEYED = `/key/${localStorage.getItem("key")}`;

// A promise of the `actor` who runs this console, and the `flags` that commands need to act for it. It yields
// null without the right key.
export const viewer = fetch(`${KEYED}/viewer.json`).then((answer) => answer.json()).catch(() => null);
