#!/usr/bin/env python3
"""Proofs that a log is empty, most of them of logs that nobody would ever fill: empty.py DIR writes them as files

cli/e2l/tests/proof_files has them. They are made anew when the form of the genesis changes.
"""
import json
import random
import sys

import verify as v
from world import State, World, Z, final_header, proof_file

ID = b"ab" * 32
HISTORY = b"container/%s/" + ID
NAMES = {
    "hidden-history": ("eventdb", HISTORY % b"actor-a/collector-1", "history"),
    "history-in-collector": ("collector", HISTORY % b"actor-a/collector-1", "history"),
    "recordings-in-collector": ("collector", b"recorded/" + ID, "recordings"),
    "nothing-by-a-member": ("eventdb", HISTORY % b"actor-a/collector-l", "history"),
    "nothing-by-a-stranger": ("eventdb", HISTORY % b"nobody/collector-1", "history"),
    "too-long-an-id": ("eventdb", b"recorded/moby/" + b"x" * 252, "recordings"),
}


def files():
    """A genesis, and the files by name."""
    w = World(random.Random(3), 3)
    w.config["chaincodes"] = [{"name": n, "version": "1", "digest": Z} for n in ("collector", "eventdb")]
    w.seal()
    genesis = json.dumps(w.genesis)
    head = {"length": 1, "peaks": [Z]}
    _, filled, _ = NAMES["hidden-history"]
    state = State({bytes([2, 7]) + b"eventdb" + filled: v.encode(v.LOG_HEAD, head), b"\0\6config": b"x"})
    return genesis, {stem: file(w, state, genesis, *of) for stem, of in NAMES.items()}


def file(w, state, genesis, chaincode, name, kind):
    key = bytes([2, len(chaincode)]) + chaincode.encode() + name
    page = {"chaincode": chaincode, "log": name, "head": {"length": 0, "peaks": []}, "head_proof": state.prove(key), "from": 0,
            "entries": [], "beside": [], "finality": final_header(w.header(9, state_root=state.root), w.voters())}
    f = proof_file(kind, [page], genesis.encode())
    if len(name) > 260:  # our verifier makes no claim of it
        f["claim"] = {"kind": "container", "id": name.decode()[9:], "chaincode": chaincode, "collectors": [], "as_of_height": 9,
                      "as_of_time_nano": page["finality"]["header"]["time_nano"], "voters": 3,
                      "block": v.header_digest(page["finality"]["header"]).hex(), "endorsed_by": [p.actor for p in w.voters()]}
    return f


if __name__ == "__main__":
    genesis, made = files()
    with open(f"{sys.argv[1]}/genesis.json", "w") as out:
        out.write(genesis)
    # That one is false, and no example of what holds.
    for stem, f in made.items():
        if stem != "hidden-history":
            with open(f"{sys.argv[1]}/{stem}.json", "w") as out:
                json.dump(f, out)
