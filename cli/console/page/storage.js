// Shows the ledger's disk usage on each peer, like `e2l status storage`. The page cannot verify it.
import { count, h, name, note, share, table } from "./draw.js";

const HORIZON_DAYS = 3650;
const WARNING_DAYS = 30;

function bytes(value) {
  const power = Math.min(4, Math.floor(Math.log10(Math.max(value, 1)) / 3));
  const scaled = value / 1000 ** power;
  return `${scaled.toFixed(power && scaled < 100 ? 1 : 0)} ${["B", "kB", "MB", "GB", "TB"][power]}`;
}

const total = (shares) => Object.values(shares).reduce((sum, one) => sum + one, 0);

const isYoung = ({ observed_seconds }) => observed_seconds < 86400;

function lasts(disk) {
  const days = disk.days_left;
  if (days == null || days >= HORIZON_DAYS) return isYoung(disk) ? "too early to tell" : "over ten years";
  return h("span", { class: days < WARNING_DAYS && "warn" }, isYoung(disk) && "at most ", count(days, "day"));
}

const shares = (title, all) => table([
  [title, ([key]) => name(key)],
  ["Size", ([, size]) => bytes(size), "right"],
  ["Share", ([, size]) => share(size, total(all)), "wide"],
], Object.entries(all).sort(([, one], [, other]) => other - one), "Nothing was submitted yet.");

// Draws the disk usage. All peers have the same ledger, so the breakdown comes from one of them.
export function storage(all, actor) {
  const measured = all.filter((peer) => peer.storage);
  const shown = measured.find((peer) => peer.actor === actor) ?? measured[0];
  if (!shown) return note("No peer has reported its disk.");
  return [
    table([
      ["Peer", (peer) => name(peer.actor)],
      ["Used", (peer) => bytes(total(peer.storage.kinds)), "right"],
      ["Growth a day", (peer) => (isYoung(peer.storage) ? "" : bytes(peer.storage.bytes_per_day)), "right minor"],
      ["Free", (peer) => bytes(peer.storage.free_bytes), "right minor"],
      ["Full in", (peer) => lasts(peer.storage), "right"],
    ], measured),
    h("h3", {}, "On the disk of ", name(shown.actor)),
    h("div", { class: "grid" }, shares("Kind", shown.storage.kinds), shares("Submitted by", shown.storage.actors)),
  ];
}
