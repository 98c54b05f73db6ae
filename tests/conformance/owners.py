"""Owners' logs and the copies of collectors' reports, written from docs/spec/event.md, "Owners"."""
import re
import struct
from typing import Any

from check_vectors import decode, list_, text_
from contracts import Space

Event = dict[str, Any]
ACTIONS = ("create", "start", "die", "inspect", "destroy", "pause", "unpause", "update", "rename", "running", "clock", "labels")
KEPT = ("cpus", "from", "host", "kind", "memory", "to", "event2ledger.refused_at")
COMPOSE_PROJECT, IMAGE_LABELS = "com.docker.compose.project", "event2ledger.image_labels"
OWNER_LABEL = "e2l.owner"
GAP, DAY_BYTES = 2, 10


def key_of(space: Space, container: str) -> bytes:
    return f"filed/{space.caller.actor}/{space.caller.name}/{container}".encode()


def doubtful(attributes: dict[str, str]) -> list[str]:
    listed = attributes.get(IMAGE_LABELS, "unread")
    return [] if listed == "unread" else listed.split(" ")


def doubtful_list(attributes: dict[str, str]) -> list[tuple[str, str, str | None]]:
    return [("doubtful", "", attributes.get(COMPOSE_PROJECT))] if COMPOSE_PROJECT in doubtful(attributes) else []


def project(labels: dict[str, str]) -> bytes:
    if labels.get("com.docker.swarm.service.name"):
        key = "com.docker.stack.namespace"
    else:
        key = "io.kubernetes.pod.namespace" if labels.get("io.kubernetes.pod.name") else COMPOSE_PROJECT
    return labels.get(key, "").encode()


def ownership(attributes: dict[str, str]) -> bytes:
    """What follows the day in the key `filed/`."""
    labels = {key: value for key, value in attributes.items() if key not in doubtful(attributes)}
    label = labels.get(OWNER_LABEL, "").encode()
    begin, name = (f"label:{OWNER_LABEL}=".encode(), label) if label else (b"project=", project(labels))
    is_provisional = attributes.get(IMAGE_LABELS) == "unread" or "event2ledger.missing" in attributes
    return bytes([is_provisional]) + (name and begin + name[:512])


def file(space: Space, event: Event, argument: bytes, place: tuple[bytes, int], today: bytes) -> bool:
    """Appends a container's event to its owner's log. Returns whether it is today's first description."""
    key, action, actor = key_of(space, event["actor_id"]), event["action"], space.caller.actor.encode()
    stored = (place[1] > 0 and space.get(key)) or b""
    day, known = stored[:DAY_BYTES], stored[DAY_BYTES:]
    describes = event["kind"] == 0 and "image" in event["attributes"]
    own = ownership(event["attributes"])
    is_other = action in ("create", "running", "labels") and own[0] == 0 and own[1:] not in (b"", known[1:])
    decides = describes and (not known or (known[0] == 1 and action == "labels") or is_other)
    current = own if decides else known
    copied = argument if len(argument) <= 32768 else event["actor_id"].encode()
    if known[1:] and known[1:] != current[1:]:
        space.append(b"owner/%s/%s" % (actor, known[1:]), copied if action == "labels" and known[0] == 1 else event["actor_id"].encode())
    if current[1:] and (decides or event["observation"] == GAP or action in ACTIONS):
        log = b"owner/%s/%s" % (actor, current[1:])
        for value in [*([] if known else gaps_before(space, *place)), copied]:
            space.append(log, value)
        incomplete = b"incomplete/%s/%s" % (actor, current[1:])
        if event["kind"] == 0 and action in ("start", "labels") and "event2ledger.restated" not in event["attributes"]:
            space.append(incomplete, struct.pack(">q", space.caller.time))
    if event["kind"] == 0 and action == "destroy":
        space.written[key] = None
    elif decides or (describes and day != today):
        space.written[key] = today + current
    return describes and day != today


def open_owner(space: Space, index: str, begin: str, name: str) -> None:
    """Notes, before a container is filed in an owner's index for the first time, when an older contract last filed one."""
    actor = space.caller.actor
    kind = "project=" if index == "project" else f"label:{begin}"
    incomplete = f"incomplete/{actor}/{kind}".encode() + name.encode()[:512]
    if space.length(incomplete) == 0:
        filed = last(space, f"of/{index}/{actor}/{begin}".encode() + name.encode()[:256])
        space.append(incomplete, struct.pack(">q", filed[0][1].time if filed else 0))


def last(space: Space, log: bytes) -> list[Any]:
    return list(space.read(log, max(space.length(log) - 1, 0), 1))


def gaps_before(space: Space, history: bytes, position: int) -> list[bytes]:
    gaps: list[bytes] = []
    for _, _, value in reversed(space.read(history, max(position - 4, 0), min(position, 4))):
        if len(value) > 4096 or decode(value, "event")["observation"] != GAP:
            break
        gaps.insert(0, value)
    return gaps


def encoded(event: Event, attributes: dict[str, str]) -> bytes:
    """A report with other attributes, and without scope and facts."""
    pairs = list_([text_(key) + text_(value) for key, value in sorted(attributes.items())])
    numbers = struct.pack("<qqqQBB", event["time"], event["time_nano"], event["received"], event["sequence"], event["observation"], 0)
    head: bytes = text_(event["action"]) + text_(event["actor_id"]) + pairs + text_("")
    return bytes([1, event["kind"]]) + head + numbers


def copy_report(space: Space, event: Event, position: int) -> None:
    """Copies a collector's event about itself."""
    attributes, by = event["attributes"], f"{space.caller.actor}/{space.caller.name}".encode()
    is_periodic = event["observation"] != GAP and event["action"] in ("heartbeat", "inventory")
    if is_periodic and attributes.get("part", "1") != "1":
        return
    if event["action"] == "gap" and attributes.get("kind") == "reset":
        for _, _, value in last(space, b"heartbeats/" + by):
            space.append(b"reports/" + by, value)
    if not is_periodic or position == 0:
        space.append(b"reports/" + by, encoded(event, {key: value for key, value in attributes.items() if key in KEPT}))
    if is_periodic:
        found = (re.fullmatch("([+-]?[0-9]+):(.*)", run) for run in attributes.get("unconfirmed", "").split())
        runs = [(int(run[1]), run[2]) for run in found if run and -2**63 <= int(run[1]) < 2**63][:33]
        others = " ".join(f"{since}:*" for since, container in runs if container == "*")
        space.append(b"heartbeats/" + by, encoded(event, {"unconfirmed": others} if others else {}))
        for since, container in runs:
            if owner := (space.get(key_of(space, container)) or b"")[DAY_BYTES + 1:]:
                log = b"owner/%s/%s" % (space.caller.actor.encode(), owner)
                space.append(log, encoded(event, {"unconfirmed": f"{since}:{container}"}))
