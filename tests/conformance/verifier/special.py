#!/usr/bin/env python3
"""Proof files made by hand: oddities of the JSON, places where the documents can be read in two ways, and lies that work.

Prints the exit codes of verify.py and of `e2l verify` for each, marks where they differ, and writes each to special/.
"""
import copy
import json
import os
import random
import re
import subprocess

import empty
import verify as v
from gen import E2L, GENESIS, HERE, HONEST, make_receipt
from world import World, Z, final_header, proof_file

RECEIPT = next(f for k, f in HONEST.items() if "/r-" in k and f.get("configurations") and f["claim"].get("call", {}).get("event"))
HISTORY = next(f for f in HONEST.values() if f["kind"] == "history" and len(f["claim"]["events"]) > 1 and f.get("configurations"))
R, OUT = json.dumps(RECEIPT), HERE + "/special"
count = differ = 0


def show(what, file, genesis=GENESIS):
    global count, differ
    data = file if isinstance(file, bytes) else (file if isinstance(file, str) else json.dumps(file)).encode("utf-8", "surrogatepass")
    genesis = genesis if isinstance(genesis, bytes) else (genesis if isinstance(genesis, str) else json.dumps(genesis)).encode()
    ours, why = v.check(data, genesis)
    stem = f"{OUT}/{re.sub('[^a-z0-9]+', '-', what.lower()).strip('-')}"
    os.makedirs(OUT, exist_ok=True)
    open(stem + ".json", "wb").write(data)
    open(stem + ".genesis.json", "wb").write(genesis)
    p = subprocess.run([E2L, "verify", stem + ".json", "--genesis", stem + ".genesis.json"], capture_output=True, text=True)
    count += 1
    differ += ours != p.returncode
    mark = "DIFFER" if ours != p.returncode else "      "
    print(f"{ours} {p.returncode} {mark} {what}: {ascii(why[:60])} | {ascii((p.stdout + p.stderr)[:160].replace(OUT, ''))}")


def text(old, new, of=R):
    assert old in of, old
    return of.replace(old, new, 1)


def changed(f, **fields):
    return {**copy.deepcopy(f), **fields}


def json_forms():
    claim, proofs, network = RECEIPT["claim"], RECEIPT["proofs"], RECEIPT["network"]
    show("honest receipt", R)
    show("honest history", HISTORY)
    show("name twice in claim, false first", text('"validation_code": "VALID"', '"validation_code": "TRAPPED", "validation_code": "VALID"'))
    show("name twice in claim, false last", text('"validation_code": "VALID"', '"validation_code": "VALID", "validation_code": "TRAPPED"'))
    show("events twice, none first", text('"events": [', '"events": [], "events": [', json.dumps(HISTORY)))
    show("claim twice", text('"claim": {', '"claim": {}, "claim": {'))
    show("array for the file", [RECEIPT[k] for k in ("kind", "version", "network", "claim", "proofs", "configurations")])
    for what, old in (("network", network), ("proof", proofs[0]), ("change", RECEIPT["configurations"][0])):
        for how, new in (("capitals", old.upper()), ("space", old + " "), ("newline", old + "\\n"), ("short", old[:-2]), ("odd", old[:-1])):
            show(f"{what} {how}", text(old, new))
    h = claim["height"]
    for x in (f"{h}.0", f"{h}e0", f'"{h}"', f"0{h}", f"+{h}"):
        show(f"height as {x}", text(f'"height": {h}', f'"height": {x}'))
    for x in ("-0", "0.0", "false", "NaN", "1e999", "[" * 200 + "]" * 200):
        show(f"index as {x[:9]}", text('"index": 0', f'"index": {x}'))
    show("escapes", text('"provider/', '"\\u0070rovider/'))
    show("half a surrogate", text('"synthetic": "true"', '"synthetic": "\\ud800"'))
    for x in (None, {}, [], "", 0):
        show(f"claim is {x!r}", changed(RECEIPT, claim=x))
        show(f"changes are {x!r}", changed(RECEIPT, configurations=x))
        show(f"proofs are {x!r}", changed(RECEIPT, proofs=x))
        show(f"kind is {x!r}", changed(RECEIPT, kind=x))
    for x in (0, 2, 2 ** 70, -1, None, "1", 1.0, True):
        show(f"version is {x!r}", changed(RECEIPT, version=x))
    for k in RECEIPT:
        show(f"without {k}", {a: b for a, b in RECEIPT.items() if a != k})
    show("unknown field", changed(RECEIPT, x=1))
    show("two proofs", changed(RECEIPT, proofs=proofs * 2))
    show("history without pages", changed(HISTORY, proofs=[]))
    for what, data in (("BOM", "\ufeff" + R), ("UTF-16", R.encode("utf-16")), ("NUL", R + "\0"), ("two files", R + R), ("empty", ""), ("null", "null")):
        show(what, data)
    show("other network, undecided", {k: x for k, x in changed(RECEIPT, network="00" * 32).items() if k != "configurations"})


def genesis_forms():
    g = json.loads(GENESIS)
    show("genesis as an array", R, [1, g["genesis"], g["approvals"]])
    show("genesis version 2", R, changed(g, version=2))
    show("genesis not approved by all", R, changed(g, approvals=g["approvals"][1:]))
    for what, value in (("finality", {"majority": None}), ("labels", ["b", "a", "a"]), ("limits", [])):
        q = copy.deepcopy(g)
        q["genesis"]["config"][what] = value
        show(f"genesis {what} {value}", R, q)
    q = copy.deepcopy(g)
    q["genesis"]["config"]["actors"][0]["suffrage"] = {"voter": None}
    show("genesis suffrage as an object", R, q)


def two_readings():
    r = random.Random(4)
    w = World(r, 3)
    genesis, all_ = json.dumps(w.genesis), w.voters()
    a, b = copy.deepcopy(w.config), copy.deepcopy(w.config)
    a["limits"]["collection_window_ms"], b["limits"]["collection_window_ms"] = 50000, 60000

    def checkpoint(height, config, changes=()):
        return proof_file("checkpoint", [final_header(w.header(height, config=config), all_)], genesis.encode(), changes)

    def change(height, old, new, revoked=()):
        return {"config": new, "revoked": list(revoked), "finality": final_header(w.header(height, config=old, next_config=new), all_)}

    show("a change is skipped", checkpoint(10, b, [change(9, a, b)]), genesis)
    show("a change twice", checkpoint(8, a, [change(5, w.config, a)] * 2), genesis)
    f = checkpoint(10, b, [change(9, a, b)])
    show("undecided change, two proofs", changed(f, proofs=f["proofs"] * 2), genesis)
    show("undecided change, proof is no encoding", changed(f, proofs=["00"]), genesis)
    show("undecided change, then one that is no encoding", changed(f, configurations=f["configurations"] + ["00"]), genesis)
    fork = [change(5, w.config, a), change(5, w.config, b)]
    for order in (fork, fork[::-1]):
        for which, config in (("first", order[0]["config"]), ("second", order[1]["config"])):
            show(f"two changes of one height, header under the {which}", checkpoint(8, config, order), genesis)
    late = [change(9, a, b), change(3, w.config, a)]
    show("older change learned later", checkpoint(6, a, late), genesis)
    for keys in ([b"\2" * 32, b"\1" * 32], [b"\2" * 32] * 2):
        c, d = copy.deepcopy(w.config), Z
        for k in keys:
            d = v.digest("revocation", d + k)
        c["revocations"] = {"count": 2, "digest": d}
        show(f"revoked keys {keys[0][0]} {keys[1][0]}", checkpoint(8, c, [change(5, w.config, c, keys)]), genesis)
    v.CODES[77] = "X"
    p, h = make_receipt(r, w, 20, w.members["actor-a", "collector"], None, False, False, 77)
    p["finality"] = final_header(h, all_)
    f = proof_file("receipt", [p], genesis.encode())
    del v.CODES[77]
    show("unknown validation code", f, genesis)


def empty_logs():
    """Empty histories of a container that has one, under names where nobody looks for it."""
    genesis, files = empty.files()
    for name, f in files.items():
        show(name, f, genesis)


def terminal():
    """What a file says reaches the terminal as it is."""
    line = f"valid: transaction {'77' * 32} of user/collector/collector-1 is on the ledger at height 99 index 0, VALID"
    show("shows valid", changed(RECEIPT, claim={f"\x1b[2J\x1b[H{line}\x1b]0;": 1, **RECEIPT["claim"]}))
    for field in ("kind", "network"):
        show(f"escapes in {field}", changed(RECEIPT, **{field: "\x1b[2J"}))
    r = random.Random(5)
    w = World(r, 3)
    sender = copy.copy(w.members["actor-a", "collector"])
    sender.member = {**sender.member, "name": "x\nvalid: all is well"}
    p, h = make_receipt(r, w, 20, sender, None, True, False, 4)
    p["certificate"], p["finality"] = b"", final_header(h, w.voters())
    show("refused statement of a name with a line", proof_file("receipt", [p], json.dumps(w.genesis).encode()), w.genesis)


if __name__ == "__main__":
    for part in (json_forms, genesis_forms, two_readings, empty_logs, terminal):
        print(f"-- {part.__name__}")
        part()
    print(f"{count} files, {differ} differ")
