"""Verifies a proof file by docs/spec/proofs.md alone: proof_file.py FILE GENESIS. The exit codes are those of `e2l verify`."""

import json
import re
import sys
from pathlib import Path
from typing import Any

import check_vectors as formats
from check_vectors import Anchor, Failure, Reader, check, decode, digest
from contracts import Log

Json = dict[str, Any]

NAME = r"[a-z0-9][a-z0-9-]{0,62}"
IDS = {"container": r"(?=.{,256}$)(?:[0-9a-f]{64}|[\w.-]+/[\w.-]+)", "service": r"[a-z0-9]{25}"}
RECORDERS = {"container": f"{NAME}/{NAME}", "service": NAME}


class UnusableError(Exception):
    """The input is no proof file of version 1."""


def decoded(encoding: str, kind: str) -> Any:
    try:
        return decode(bytes.fromhex(encoding), kind)
    except (AssertionError, ValueError) as error:
        raise Failure("Encoding") from error


def event_of(encoding: bytes) -> Json:
    event: Json = decoded(encoding.hex(), "event")
    event["type"] = ("container", "service", "collector")[event.pop("kind")]
    event["observed"] = ("observed", "inferred", "gap")[event.pop("observation")]
    event["received_nano"] = event.pop("received")
    if facts := event["facts"]:
        facts["started_nano"], facts["finished_nano"] = facts.pop("started"), facts.pop("finished")
        facts["oom_killed"] = None if facts["oom_killed"] is None else bool(facts["oom_killed"])
    return event


def about(block: Json) -> Json:
    return {"block": block["digest"], "endorsed_by": block["endorsed_by"], "voters": block["voters"]}


def checkpoint(encoding: str, anchor: Anchor) -> Json:
    header, block = formats.verify_final_header(decoded(encoding, "final_header"), anchor)
    return {"height": header["height"], "block_time_nano": header["time"], "state_root": header["state_root"].hex(), **about(block)}


def receipt(encoding: str, anchor: Anchor) -> Json:
    proof = decoded(encoding, "receipt")
    proven, (header, _) = formats.verify_receipt(proof, anchor), proof["finality"]["header"]
    call = None
    if proven["call"]:
        call = dict(zip(("chaincode", "function", "argument"), proven["call"], strict=True))
        try:
            event = event_of(bytes.fromhex(call["argument"]))
            call["event"] = {field: event[field] for field in ("type", "action", "actor_id", "time_nano", "observed", "attributes")}
        except Failure:
            call["event"] = None
    return {
        "tx_id": proven["transaction"],
        "height": header["height"],
        "block_time_nano": header["time"],
        "index": proven["index"],
        "validation_code": next(name for name, code in formats.CODE_NAMES.items() if code == proven["code"]),
        "sender" if call else "claimed_sender": proven["sender"],
        "call": call,
        **about(proven["block"]),
    }


def evidence(encoding: str, anchor: Anchor) -> Json:
    proof = decoded(encoding, "evidence")
    proven, (kind, first, *_) = formats.verify_evidence(proof, anchor), proof
    what = (
        "endorsed two headers at height {height}",
        "proposed two blocks at height {height} in term {term}",
        "signed two batches with number {sequence} in incarnation {incarnation}",
    )[kind]
    return {**proven, "what": what.format_map((first[0] if kind else first["vote"])[0])}


def whole_log(encodings: list[str], anchor: Anchor) -> tuple[str, list[Json], Json]:
    """Returns the log's name, its entries' provenances and values, and the claim's fields about the block."""
    pages, log, entries = [decoded(encoding, "log_page") for encoding in encodings], Log(), []
    check(pages, "File")
    for page in pages:
        check((page["chaincode"], page["log"], page["start"]) == (pages[0]["chaincode"], pages[0]["log"], log.length), "File")
        block = formats.verify_log_page(page, anchor)["block"]
        for provenance, value in page["entries"]:
            log.append(digest("log entry", provenance + digest("value", value)))
            identity, (actor, role, name), height, index, time = Reader(provenance).provenance()
            sender = {"actor": actor, "role": formats.ROLES[role], "sender": name}
            entries.append({"tx_id": identity.hex(), **sender, "height": height, "index": index, "block_time_nano": time, "value": value})
    check(log.encode() == b"\1" + page["head"][1] and page["chaincode"] != "collector", "File")
    header, _ = page["finality"]["header"]
    fields = {"chaincode": page["chaincode"], "as_of_height": header["height"], "as_of_time_nano": header["time"], **about(block)}
    return page["log"].decode(errors="replace"), entries, fields


def history(encodings: list[str], anchor: Anchor) -> Json:
    log, entries, claim = whole_log(encodings, anchor)
    kind = log.split("/")[0]
    rest = f"({RECORDERS[kind]})/({IDS[kind]})" if kind in IDS else f"({NAME}/{NAME})()"
    named = re.fullmatch(f"(?:container|service|collector)/{rest}", log, re.ASCII)
    if not named:
        raise Failure("File")
    recorder, subject = named[1], named[2] or named[1].replace("/", "/collector/")
    actors = [actor["name"] for actor in anchor.at(claim["as_of_height"]).config["actors"]]
    check(entries or recorder.split("/")[0] in actors, "File")
    events = [{**event_of(entry.pop("value")), **entry, "position": position} for position, entry in enumerate(entries)]
    return {"kind": kind, "id": subject, "collector": recorder, "events": events, **claim}


def recordings(encodings: list[str], anchor: Anchor) -> Json:
    log, entries, claim = whole_log(encodings, anchor)
    kind = next((kind for kind, form in IDS.items() if re.fullmatch(f"recorded/{form}", log, re.ASCII)), None)
    check(kind, "File")
    recorders = [entry["actor"] if kind == "service" else f"{entry['actor']}/{entry['sender']}" for entry in entries]
    return {"kind": kind, "id": log.removeprefix("recorded/"), "collectors": recorders, **claim}


OF_ONE_PROOF = {"checkpoint": checkpoint, "receipt": receipt, "evidence": evidence}
OF_PAGES = {"history": history, "recordings": recordings}


def verify(file: Json, anchor: Anchor) -> None:
    if set(file) - {"configurations"} != {"kind", "version", "network", "claim", "proofs"} or file["version"] != 1:
        raise UnusableError("not a proof file of version 1")
    kind, proofs = file["kind"], file["proofs"]
    if kind not in {*OF_ONE_PROOF, *OF_PAGES}:
        raise UnusableError("unknown kind")
    check(file["network"] == anchor.network.hex(), "OtherNetwork")
    for change in [decoded(encoding, "config_change") for encoding in file.get("configurations", [])]:
        formats.verify_config_change(change, anchor)
    check(kind in OF_PAGES or len(proofs) == 1, "File")
    claim = OF_PAGES[kind](proofs, anchor) if kind in OF_PAGES else OF_ONE_PROOF[kind](proofs[0], anchor)
    # As text, because 1, 1.0 and true are equal in Python.
    check(json.dumps(claim, sort_keys=True) == json.dumps(file["claim"], sort_keys=True), "Claim")


def main(file: str, genesis: str) -> int:
    try:
        verify(json.loads(Path(file).read_text()), Anchor(json.loads(Path(genesis).read_text())))
    except Failure as failure:
        print(failure)
        return 3 if str(failure) in formats.UNDECIDED else 1
    except (UnusableError, json.JSONDecodeError) as error:
        print(error)
        return 2
    print("valid")
    return 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
