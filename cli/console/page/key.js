// Stores the console's access key in local storage. That belongs to one port, whereas a cookie would go to
// every server on this host. The key arrives as the address's fragment, which no request has.

function takeKey() {
  const [, given] = location.hash.match(/^#key=(\w+)$/) ?? [];
  if (!given) return false;
  localStorage.setItem("key", given);
  history.replaceState(null, "", "/");
  return true;
}

takeKey();
addEventListener("hashchange", () => takeKey() && location.reload());
// Reload when another tab has stored the key of a newly started console.
addEventListener("storage", ({ key }) => key === "key" && location.reload());

export const KEY = localStorage.getItem("key") ?? "";

// Like `fetch`, with the access key.
export const fetchWithKey = (path, options) => fetch(path, { ...options, headers: { authorization: `Bearer ${KEY}` } });

// Returns a file of the server. It fails with the server's reason.
export async function fetchFile(path) {
  const response = await fetchWithKey(path);
  if (!response.ok) throw new Error((await response.json()).error);
  return response.blob();
}

// A promise of the `actor` who runs this console, and the `flags` that commands need to act for it. It yields
// null without the right key.
export const viewer = fetchWithKey("/viewer.json").then((answer) => answer.json()).catch(() => null);
