// Shows the status that peers report of themselves and of the collectors. The page cannot verify it.
import { containerLink, count, h, link, name, note, quote, table } from "./draw.js";
import { span } from "./time.js";

// A peer may be this many blocks behind the others just because it was asked a moment earlier.
const NEAR = 20;

export const needsAttention = (collector) => ["silent", "degraded"].includes(collector.state);
export const collectorLink = ({ collector }) => containerLink(collector, collector.replace("/collector/", "/"));
export const lastHeard = (collector) => `${span(Date.now() - collector.last_time_nano / 1e6)} ago`;

const alarm = (who, { severity, code, message, help }) =>
  h("p", { class: severity === "warning" ? "warn" : "bad" }, name(who), ": ", quote(`${severity} [${code}] ${message}. See ${help}`));

// Describes a peer's problem by comparing it with the others, as `e2l status peers` does; null if it has
// none.
function fault(peer, all) {
  if (peer.error) return h("span", { class: "bad" }, "does not answer");
  const isSettled = (one) => one.applied_height === peer.final_height && one.final_height === peer.final_height;
  const differing = all.filter((other) => isSettled(peer) && isSettled(other) && other.header !== peer.header);
  if (differing.length) return h("span", { class: "bad" }, "DIFFERS from ", name(differing.map((other) => other.actor).join(", ")));
  return all.some((other) => other.final_height > peer.final_height + NEAR) ? h("span", { class: "warn" }, "is behind") : null;
}

export const peers = (all) => [
  table([
    ["Actor", (peer) => name(peer.actor)],
    ["Role", (peer) => name(peer.raft_role), "minor"],
    ["Final block", (peer) => peer.final_height, "right"],
    ["State", (peer) => fault(peer, all) ?? "in step"],
  ], all, "No peer is known."),
  all.map((peer) => peer.alarms?.map((one) => alarm(peer.actor, one))),
];

// Summarises the peers' health: in one line, unless something is wrong.
export function health(all) {
  if (all.some((peer) => peer.alarms?.length || fault(peer, all))) return peers(all);
  const height = Math.max(...all.map((peer) => peer.final_height));
  return h("p", { class: "soft well" }, link("/ledger", count(all.length, "peer")), ` in step at block ${height}: `, all.map((peer) => peer.actor).join(", "));
}

export const collectors = (all) => (all.length ? table([
  ["Collector", collectorLink],
  ["State", (one) => h("span", { class: needsAttention(one) && "bad" }, quote([one.state, one.alarms].filter(Boolean).join(": "))), "wraps"],
  ["Heard", lastHeard, "right minor"],
], all) : note("No collector has recorded anything yet. Add a host with ", h("code", {}, "e2l network token create"), "."));
