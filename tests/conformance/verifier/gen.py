#!/usr/bin/env python3
"""gen.py KIND COUNT SEED: makes proof files, has `verify.py` and `e2l verify` judge each, and keeps what they differ about.

KIND is one or more of the functions `case_*` below, with commas, or `all`. Files that e2l calls valid although they were made to
be false (`lie`) are kept too. Needs a network and its honest proofs in $WORK: see network.sh.
"""
import base64
import collections
import copy
import glob
import hashlib
import json
import os
import random
import re
import subprocess
import sys

import verify as v
from verify import call_digest, tree_root
from world import (Cert, Key, Signer, State, Who, World, Z, beside, extension, final_header, inclusion, name, proof_file, tlv,
                   uri, utc)

HERE = os.environ.get("WORK", os.path.dirname(os.path.abspath(__file__)))  # has net/, old/, extra/, honest/ and bin/
E2L = os.environ.get("E2L", HERE + "/bin/e2l")
NET = HERE + "/net"
GENESIS = open(NET + "/genesis.json", "rb").read()
HONEST = {f: json.load(open(f)) for f in sorted(glob.glob(HERE + "/honest/*.json") + glob.glob(HERE + "/honest/*/*.json"))}
FILES = list(HONEST)


class Case:
    def __init__(self, what, file, genesis=GENESIS, lie=False):
        self.what, self.lie = what, lie
        self.file = file if isinstance(file, bytes) else json.dumps(file).encode()
        self.genesis = genesis if isinstance(genesis, bytes) else json.dumps(genesis).encode()


def pick(r):
    """An honest file, of every kind alike."""
    kind = r.choice(["receipt", "history", "recordings", "checkpoint", "receipt", "history"])
    return copy.deepcopy(HONEST[r.choice([f for f in FILES if HONEST[f]["kind"] == kind])])


def part(r, f):
    """One of a file's proofs or configurations: its list, and the place there."""
    some = f["configurations"] if f.get("configurations") and r.random() < .35 else f["proofs"]
    return some, r.randrange(len(some))


# ---------------------------------------------------------------- damage

def case_bytes(r):
    f = pick(r)
    some, i = part(r, f)
    b = bytearray.fromhex(some[i])
    how = r.choice(["bit", "byte", "cut", "insert", "remove", "zeros", "add", "swap"])
    at = r.randrange(len(b))
    n = r.choice([1, 1, 4, 8, 32])
    if how == "bit":
        b[at] ^= 1 << r.randrange(8)
    elif how == "byte":
        b[at] = r.choice([0, 1, 2, 255, r.randrange(256)])
    elif how == "cut":
        del b[at:]
    elif how == "insert":
        b[at:at] = r.randbytes(n)
    elif how == "remove":
        del b[at:at + n]
    elif how == "zeros":
        b[at:at + n] = bytes(len(b[at:at + n]))
    elif how == "add":
        b += r.randbytes(n)
    else:
        to = r.randrange(len(b))
        b[at:at + 32], b[to:to + 32] = b[to:to + 32], b[at:at + 32]
    lie = bytes(b).hex() != some[i]
    some[i] = bytes(b).hex()
    return Case(f"bytes/{how}", f, lie=lie and some is f["proofs"])


def leaves(v_, path=()):
    """Places of all values in JSON."""
    yield path
    for k, x in v_.items() if isinstance(v_, dict) else enumerate(v_) if isinstance(v_, list) else ():
        yield from leaves(x, (*path, k))


def case_json(r):
    f = pick(r)
    how = r.choice(["value", "value", "delete", "add", "type", "text", "top", "hex"])
    places = [p for p in leaves(f) if p and (how != "top" or len(p) == 1)]
    p = r.choice(places)
    owner = f
    for k in p[:-1]:
        owner = owner[k]
    old = owner[p[-1]]
    odd = [None, True, 0, 1, 1.0, -1, "", "x", [], {}, 2 ** 64, 2 ** 70, "0", "valid"]
    if how in ("value", "top"):
        if type(old) is int:
            owner[p[-1]] = old + r.choice([-1, 1, 256])
        elif isinstance(old, str) and old and how == "value":
            i = r.randrange(len(old))
            owner[p[-1]] = old[:i] + r.choice("0a9fZ ") + old[i + 1:]
        else:
            owner[p[-1]] = r.choice(odd)
    elif how == "delete":
        del owner[p[-1]]
    elif how == "add":
        if isinstance(owner, dict):
            owner[r.choice(["x", "note", "event", "sender"])] = r.choice(odd)
        else:
            owner.insert(r.randrange(len(owner) + 1), r.choice([old, "", 1]))
    elif how == "type":
        owner[p[-1]] = r.choice(odd + [str(old), [old], float(old) if type(old) is int else old])
    elif how == "hex":
        if isinstance(old, str):
            owner[p[-1]] = r.choice([old.upper(), "0x" + old, old + " ", old[:-1]])
    text = json.dumps(f)
    if how == "text":
        i = r.randrange(len(text))
        text = r.choice([text[:i], text[:i] + text[i + 1:], text + " ", text + "x", "\ufeff" + text,
                         text.replace('"version": 1', r.choice(['"version": 1.0', '"version": 1e0', '"version": 2',
                                                                '"version": "1"', '"version": 1, "version": 1'])),
                         text.replace('"kind"', '"kind": "receipt", "kind"', 1), text[:-1] + ', "x": 1}'])
    return Case(f"json/{how}", text.encode())


def case_swap(r):
    f, g = pick(r), pick(r)
    how = r.choice(["proofs", "claim", "kind", "configurations", "no configurations", "double proof", "double conf",
                    "drop conf", "mix conf", "add proof", "drop proof", "order conf"])
    confs = f.get("configurations", [])
    if how in ("proofs", "claim", "kind"):
        f[how] = g.get(how)
    elif how == "configurations":
        f[how] = g.get(how, [])
    elif how == "no configurations":
        f.pop("configurations", None)
    elif how == "double proof":
        f["proofs"].insert(r.randrange(len(f["proofs"]) + 1), r.choice(f["proofs"]))
    elif how == "add proof":
        f["proofs"].insert(r.randrange(len(f["proofs"]) + 1), r.choice(g["proofs"]))
    elif how == "drop proof":
        f["proofs"].pop(r.randrange(len(f["proofs"])))
    elif how == "mix conf":
        f["configurations"] = confs + g.get("configurations", [])
        r.shuffle(f["configurations"])
    elif confs:
        i = r.randrange(len(confs))
        if how == "double conf":
            confs.insert(r.randrange(len(confs) + 1), confs[i])
        elif how == "drop conf":
            del confs[i]
        else:
            r.shuffle(confs)
    return Case(f"swap/{how}", f)


def mutate(r, x, pool):
    """Another value of the same type."""
    if isinstance(x, bool) or x is None:
        return x
    if isinstance(x, int):
        return max(0, x + r.choice([-1, 1, 2, 256]))
    if isinstance(x, bytes):
        same = [p for p in pool if isinstance(p, bytes) and len(p) == len(x) and p != x]
        if same and r.random() < .6:
            return r.choice(same)
        return (x[:-1] + bytes([x[-1] ^ 1])) if x and (len(x) in (16, 32, 64) or r.random() < .5) else x + b"\0"
    if isinstance(x, str):
        return r.choice([x + "x", x[:-1], x.upper(), "provider", "user", "eventdb", x + "\0", ""])
    if isinstance(x, list) and x:
        y = list(x)
        how = r.randrange(4)
        if how == 0:
            y.pop(r.randrange(len(y)))
        elif how == 1:
            y.insert(r.randrange(len(y) + 1), r.choice(y))
        elif how == 2:
            r.shuffle(y)
        else:
            y = []
        return y
    return x


def nodes(x, path=()):
    yield path, x
    for k, y in x.items() if isinstance(x, dict) else enumerate(x) if isinstance(x, list) else (
            [(1, x[1])] if isinstance(x, tuple) else ()):
        yield from nodes(y, (*path, k))


def replace(x, path, y):
    if not path:
        return y
    if isinstance(x, tuple):
        return x[0], replace(x[1], path[1:], y)
    x[path[0]] = replace(x[path[0]], path[1:], y)
    return x


def case_fields(r):
    """Fields of the decoded proof are changed; the claim says what the changed proof would."""
    f = pick(r)
    kind = f["kind"]
    proofs = [v.decode(v.KINDS_OF_FILES[kind], bytes.fromhex(p)) for p in f["proofs"]]
    confs = [v.decode(v.CHANGE, bytes.fromhex(c)) for c in f.get("configurations", [])]
    some = confs if confs and r.random() < .35 else proofs
    i = r.randrange(len(some))
    before = copy.deepcopy(some[i])
    for _ in range(r.choice([1, 1, 1, 2])):
        all_ = [(p, x) for p, x in nodes(some[i]) if not isinstance(x, (dict, tuple)) and x is not None]
        p, x = r.choice(all_)
        some[i] = replace(some[i], p, mutate(r, x, [y for _, y in all_]))
    try:
        file = proof_file(kind, proofs, GENESIS, confs)
    except (OverflowError, UnicodeEncodeError, AssertionError, KeyError, IndexError):
        return case_fields(r)
    where = ".".join(str(k) for k in p if isinstance(k, str))
    return Case(f"fields/{'change' if some is confs else kind}/{where[:60]}", file,
                lie=some is proofs and some[i] != before)


# ---------------------------------------------------------------- forgeries

EVENT = {"kind": (0, {}), "action": "start", "actor_id": "ab" * 32, "attributes": {"image": "x"}, "scope": "local",
         "time": 1797700000, "time_nano": 1797700000 * 10 ** 9, "received_nano": 1797700000 * 10 ** 9, "sequence": 1,
         "observation": (0, {}), "facts": None}


def an_event(r, odd=.3):
    e = copy.deepcopy(EVENT)
    e["sequence"] = r.randrange(1, 2 ** 40)
    e["action"] = r.choice(["start", "die", "create"])
    e["facts"] = r.choice([None, {"image_digest": "sha256:1", "started_nano": -5, "finished_nano": None, "exit_code": 137,
                                  "oom_killed": True, "resources": r.choice([None, dict.fromkeys(
                                      [n for n, _ in v.RESOURCES.fields])])}])
    if r.random() < odd:
        field, values = r.choice([
            ("action", ["", "a\nb", "a" * 1025, "\u202e"]), ("actor_id", ["", "ab", "x" * 300, "moby/x", "a" * 25]),
            ("kind", [(1, {}), (2, {})]), ("time_nano", [0, -1, 2 ** 63 - 1]), ("received_nano", [0, -1]),
            ("sequence", [0, 2 ** 64 - 1]), ("scope", ["", "x", "swarm"]), ("observation", [(1, {}), (2, {})]),
            ("attributes", [{}, {"": ""}, {"a": "\0", "b": "\u2028"}]), ("time", [-1, 0])])
        e[field] = r.choice(values)
    return e


def argument(r, odd=.3):
    b = v.encode(v.EVENT, an_event(r, odd))
    return r.choice([b] * 8 + [b"", b + b"\0", b[:-1], b"\2" + b[1:], r.randbytes(9), b"{}"])


def endorsers(r, w):
    """Who endorses, and what is wrong with it: nothing for most."""
    peers = [w.signers[a["name"]] for a in w.config["actors"] if a["suffrage"][0] == 1 or r.random() < .03]
    chosen = r.sample(peers, r.choice([r.randint(0, len(peers)), len(peers), len(peers)]))
    chosen.sort(key=lambda p: p.actor)
    fault = r.choice([None] * 30 + ["twice", "order", "other key", "another's key", "certificate's key", "stranger"])
    if chosen and fault:
        i = r.randrange(len(chosen))
        p = chosen[i]
        if fault == "twice":
            chosen.insert(i, p)
        elif fault == "order":
            r.shuffle(chosen)
        elif fault == "other key":
            chosen[i] = Signer(p.actor)
        elif fault == "another's key":
            chosen[i] = Signer(p.actor, r.choice(peers).key)
        elif fault == "certificate's key":
            chosen[i] = Signer(p.actor, w.members[p.actor, "peer"].key)
        elif fault == "stranger":
            chosen.append(Signer("actor-z", p.key))
    return chosen, fault


def a_final(r, w, header):
    """A final header, good or with a fault."""
    above = []
    for _ in range(r.choice([0] * 30 + [1, 1, 1, 2, 3, v.WINDOW - 1, v.WINDOW])):
        below = ([header] + above)[-1]
        above.append(w.header(below["height"] + 1, previous=v.header_digest(below)))
    if above and r.random() < .3:
        h, f = above[-1], r.choice(["previous", "height", "time_nano", "config_root", "next_config_root", "network"])
        h[f] = r.randbytes(32) if isinstance(h[f], bytes) else h[f] - r.choice([1, 10 ** 10]) if h[f] > 10 ** 10 else h[f] + 1
    who, fault = endorsers(r, w)
    final = final_header(header, who, above)
    if who and r.random() < .08:
        signer, vote = r.choice(who), v.vote_for([header, *above][-1])
        fault = r.choice(["network", "digest", "height"])
        vote[fault] = vote[fault] + 1 if fault == "height" else r.randbytes(32)
        final["signatures"][signer.actor] = signer.sign(vote)["signature"]
    return final, fault


WORLDS = {}
POLICIES = [(3, {}), (3, {}), (1, {}), (0, {})]


def a_world(r, n=12):
    """One of a few networks."""
    seed = r.randrange(n)
    if seed not in WORLDS:
        q = random.Random(seed)
        actors = q.choice([1, 3, 3, 4, 5])
        policy = q.choice(POLICIES)
        suffrages = None
        if actors > 3 and q.random() < .7:
            suffrages = [1] * (actors - 1) + [q.choice([0, 2])]
        w = World(q, actors, policy, suffrages=suffrages, algorithms=(0, 1))
        w.text = json.dumps(w.genesis).encode()
        WORLDS[seed] = w
    return WORLDS[seed]


def a_batch(r, w, signer, calls, **other):
    return {"network": w.network, "sender": signer.member, **other, "incarnation": 1, "sequence": r.randrange(1, 99),
            "previous": Z, "created_nano": w.created, "count": len(calls),
            "calls_root": tree_root([call_digest(c) for c in calls]), "component": r.choice([None, Z]),
            "executable": Z}


def tx_id(statement, request, number):
    plain = statement["network"] + v.MEMBER.write(statement["sender"])
    plain += statement["nonce"] if request else (v.U64.write(statement["incarnation"]) +
                                                 v.U64.write(statement["sequence"]) + v.U32.write(number))
    return v.digest("transaction id", plain)


FAULTS = ["id", "number", "place", "no place", "network", "sender", "certificate", "bad certificate", "signature",
          "code", "call", "index", "revoked", "expired", "refused ok", "path", "count", "name"]


def make_receipt(r, w, height, sender, fault, refused, request, code, header=None):
    calls = [{"chaincode": r.choice(["eventdb", "eventdb", "x", "governance"]), "function": r.choice(["createEvent", "f", ""]),
              "argument": argument(r)} for _ in range(r.choice([1, 1, 2, 3, 5]))]
    n = 0 if request else r.randrange(len(calls))
    over = {}
    if fault == "network":
        over["network"] = r.randbytes(32)
    if fault == "sender":
        over["sender"] = {**sender.member, r.choice(["actor", "name"]): r.choice(["x", "actor-b", "", "a/b", "a\nb"])}
    if request:
        s = {"network": w.network, "epoch": 0, "sender": sender.member, "nonce": r.randbytes(16), "expires_at": 9,
             "call": call_digest(calls[0]), **over}
        signed = v.object_digest("request", v.REQUEST, s)
    else:
        s = a_batch(r, w, sender, calls, **over)
        signed = v.object_digest("batch", v.BATCH, s)
    signature = sender.sign(signed)
    if fault == "signature":
        signature = r.choice([sender.sign(Z), {**signature, "certificate": Z}, {**signature, "bytes": bytes(64)},
                              sender.sign(signed, high=True)])
    envelope = v.digest("envelope", signed + v.SIGNATURE.write(signature))
    result = {"id": envelope if refused else tx_id(s, request, n + (fault == "number")), "code": code, "fuel": 5,
              "output": r.choice([b"", b"out"])}
    if fault == "id":
        result["id"] = r.choice([r.randbytes(32), envelope])
    number = 0 if refused else n
    if fault == "index":
        number += 1
    leaf = v.digest("transaction", envelope + v.U32.write(number) + v.RESULT.write(result))
    txs = [r.randbytes(32) for _ in range(r.choice([1, 1, 2, 3, 6, 11]))]
    at = r.randrange(len(txs))
    txs[at] = leaf
    place = None if request else inclusion([call_digest(c) for c in calls], n)
    if fault == "place":
        place = None if place else inclusion([call_digest(calls[0])], 0)
    if fault == "call":
        calls[n] = {**calls[n], "argument": argument(r)}
    path = inclusion(txs, at)
    if fault == "path":
        path = {**path, "path": r.choice([path["path"][1:], path["path"] + [Z], path["path"][::-1]])}
    if fault == "count":
        path = {**path, r.choice(["count", "index"]): r.randrange(12)}
    h = w.header(height, transactions_root=tree_root(txs), transactions=len(txs), **(header or {}))
    certificate = sender.der
    if fault == "certificate":
        certificate = r.choice([m.der for m in w.members.values()])
    if fault == "bad certificate" or refused and r.random() < .4:
        certificate = r.choice([b"", b"x"])
    return {"statement": (int(request), s), "signature": signature, "certificate": certificate,
            "subject": (1, {}) if refused else (0, {"call": calls[n], "place": place}), "result": result, "path": path}, h


def a_sender(r, w, request):
    a = r.choice(w.config["actors"])["name"]
    role = r.choice(["admin" if request else "collector"] * 9 + v.ROLES)
    if r.random() < .2:
        t = w.created // 10 ** 9 + 20
        return w.issue(a, role, "new", begin=t + r.choice([-9, 0, 1]), end=t + r.choice([1, 3]))
    return w.members[a, role]


def case_receipt(r):
    """Receipts of networks of our own, whose peers endorse whatever we like."""
    w = a_world(r)
    request, refused = r.random() < .3, r.random() < .25
    fault = r.choice([None] * 30 + FAULTS)
    code = r.choice([0, 0, 0, 101, 109, 4]) if not refused else r.choice([4, 9, 110, 100, 112] * 3 + [0])
    p, h = make_receipt(r, w, 20, a_sender(r, w, request), fault, refused, request, code)
    p["finality"], other = a_final(r, w, h)
    return Case(f"receipt/{'refused' if refused else 'request' if request else 'batch'}/{fault}/{other}",
                proof_file("receipt", [p], w.text), w.text)


LOGS = ["container/actor-a/collector-1/" + "ab" * 32, "container/actor-a/collector-1/moby/x-1", "service/actor-a/" + "a" * 25,
        "collector/actor-a/collector-1", "recorded/" + "ab" * 32, "recorded/" + "a" * 25, "recorded/moby/x.1"]
ODD_LOGS = ["container/actor-a/collector-1/" + "ab" * 6, "container/actor-a/collector-1/", "container/actor-a/" + "ab" * 32,
            "container/actor-a/collector-1/" + "AB" * 32, "container/actor-a/collector-1/" + "ab" * 32 + "\u200b",
            "container/actor-a/collector-1/" + "ab" * 32 + "\n", "container/actor-a/collector-1/" + "ab" * 32 + "/x",
            "container/actor-a/collector-1/moby/x/y", "container/actor-a/collector-1/" + "a" * 25,
            "container/Actor/collector-1/" + "ab" * 32, "container//collector-1/" + "ab" * 32, "container/actor-a/c 1/" + "ab" * 32,
            "service/actor-a/" + "a" * 24, "service/actor-a/" + "ab" * 32, "service/actor-a/" + "A" * 25,
            "service/actor-a/x/" + "a" * 25, "collector/actor-a", "collector/actor-a/collector-1/", "collector/actor-a/-x",
            "collector/actor-a/collector/collector-1", "recorded/" + "ab" * 31, "recorded/", "recorded/actor-a/collector/x",
            "recorded/a/b/c", "recorded/moby/..", "recorded/\u0430" + "a" * 24, "recorded/" + "ab" * 32 + " ", "days", "", "day/2026-12-19",
            "of/name/x", "container/actor-a/collector-1/moby/" + "x" * 251, "container/actor-a/collector-1/moby/" + "x" * 252,
            "recorded/moby/" + "x" * 251, "recorded/moby/" + "x" * 252, "recorded/actor-a/collector", "recorded/" + "0" * 64 + "/x",
            "container/actor-a/collector-1/actor-a/collector", "collector/" + "a" * 63 + "/" + "b" * 63,
            "collector/" + "a" * 64 + "/b", "recorded/" + "a" * 64 + "\0", "\ufeffrecorded/" + "ab" * 32, "recorded/moby/\u00e9",
            "service/actor-a/" + "\u0661" * 25, "container/actor-a/x--/" + "ab" * 32]


def pages_of(r, w, chaincode, log, values, senders, fault):
    """Pages of one log as of one or more blocks, and their headers."""
    entries = [{"provenance": {"tx_id": r.randbytes(32), "sender": s, "height": 3 + i, "index": 0, "time_nano": w.created + i},
                "value": x} for i, (x, s) in enumerate(zip(values, senders))]
    leaf = [v.digest("log entry", v.PROVENANCE.write(e["provenance"]) + v.digest("value", e["value"])) for e in entries]
    cuts = sorted(r.randrange(len(values) + 1) for _ in range(r.choice([0, 0, 1, 2])))
    cuts = [0, *cuts, len(values)]
    pages = []
    height = 30
    for i, (a, b) in enumerate(zip(cuts, cuts[1:])):
        last = i == len(cuts) - 2
        length = len(values) if last else r.randrange(b, len(values) + 1)
        if fault == "longer" and last:
            leaf, length = leaf + [r.randbytes(32)], len(values) + 1
        if fault == "hidden":
            a, b, length = 0, 0, len(values)
        head = {"length": length, "peaks": v.peaks_of(leaf[:length])["peaks"]}
        name_ = chaincode.encode()
        key = bytes([2, len(name_) % 256]) + name_ + log
        values_ = {bytes([0, 6]) + b"config": b"c", b"\1\7eventdbx": b"1", b"\1\7eventdby": b"2", **{
            b"\1\7eventdb" + bytes([k]): b"" for k in range(r.choice([0, 3, 9]))}}
        if length:
            values_[key] = v.encode(v.LOG_HEAD, head)
        state = State(values_)
        if fault == "hidden":
            head = {"length": 0, "peaks": []}
        if r.random() < .5:
            height += r.choice([1, 1, 1, -1]) if fault == "older" else 1
        page = {"chaincode": chaincode, "log": log, "head": head, "head_proof": state.prove(key), "from": a,
                "entries": entries[a:b], "beside": beside(leaf[:length], a, b) if fault != "hidden" else []}
        if fault == "hidden" and r.random() < .8:
            q = page["head_proof"]
            q["other"] = r.choice([None, {"key": r.randbytes(32), "value": Z}, {"key": v.digest("map key", key), "value": v.digest(
                "value", values_.get(key, b""))}, q["other"]])
            if r.random() < .5:
                q["siblings"] = q["siblings"][:r.randrange(len(q["siblings"]) + 1)]
        if fault == "page":
            f = r.choice(["from", "head", "beside", "entries", "siblings", "peaks"])
            if f == "from":
                page[f] += r.choice([1, 2 ** 64 - 1 - page[f]])
            elif f == "head":
                page["head"] = {**head, "length": r.choice([0, length + 1, 2 ** 64 - 1])}
            elif f == "peaks":
                page["head"] = {**head, "peaks": head["peaks"] + [Z]}
            elif f == "siblings":
                page["head_proof"]["siblings"] = page["head_proof"]["siblings"] + [Z] * r.choice([1, 255, 257])
            else:
                page[f] = r.choice([page[f][1:], page[f] + page[f], page[f][::-1]])
        pages.append((page, w.header(height, state_root=state.root)))
    if fault == "order":
        r.shuffle(pages)
    return pages


def case_log(r):
    """Histories and recordings of networks of our own."""
    w = a_world(r)
    odd = r.random() < .35
    log = r.choice(ODD_LOGS if odd else LOGS)
    kind = "recordings" if log.lstrip("\ufeff").startswith("recorded") else "history"
    if r.random() < .04:
        kind = "recordings" if kind == "history" else "history"
    n = r.choice([0, 0, 1, 1, 2, 3, 4, 5, 7, 8, 13])
    members = [w.members[a["name"], "collector"].member for a in w.config["actors"]]
    odd_values = r.random() < .15
    if kind == "history":
        e = {"kind": (("container", "service", "collector").index(log.split("/")[0]) if log.split("/")[0] in v.KINDS else 0, {})}
        values = [argument(r, .5) if odd_values else v.encode(v.EVENT, {**an_event(r, 0), **e}) for _ in range(n)]
    else:
        values = [r.choice([b"", b"x"]) if odd_values else log.split("/", 1)[-1].encode() for _ in range(n)]
    senders = [r.choice(members) if r.random() < .97 else r.choice(list(w.members.values())).member for _ in range(n)]
    fault = r.choice([None] * 8 + ["longer", "hidden", "hidden", "page", "page", "order", "older", "older", "chaincode", "mixed"])
    chaincode = "eventdb" if fault != "chaincode" else r.choice(["other", "", "eventdb\0", "Eventdb", "x" * 256, "governance", "eventd"])
    pages, fault2 = [], None
    for page, h in pages_of(r, w, chaincode, log.encode(), values, senders, fault):
        if r.random() < .85:
            page["finality"] = final_header(h, w.voters())
        else:
            page["finality"], fault2 = a_final(r, w, h)
        pages.append(page)
    if fault == "mixed" and len(pages) > 1:
        pages[-1]["log"] += b"x"
    return Case(f"{kind}/{'odd name' if odd else 'name'}/{'odd values/' if odd_values else ''}{fault}/{fault2}",
                proof_file(kind, pages, w.text), w.text, lie=fault in ("hidden", "longer") and n > 0)


def case_checkpoint(r):
    w = a_world(r)
    final, fault = a_final(r, w, w.header(r.choice([0, 1, 20, 2 ** 32])))
    return Case(f"checkpoint/{fault}", proof_file("checkpoint", [final], w.text), w.text)


def case_change(r):
    """A network that changes its configuration, and proofs that bring all changes or leave some out."""
    w = World(r, r.choice([3, 3, 4, 5]), r.choice(POLICIES), algorithms=(0,))
    w.text = json.dumps(w.genesis).encode()
    ever = list(w.signers.values())
    history, changes, height, what = [(w.config, w.signers)], [], 0, []
    w.gone = []
    for _ in range(r.choice([1, 2, 3, 4])):
        height += r.choice([1, 1, 5])
        c = copy.deepcopy(w.config)
        revoked, members, signers = [], dict(w.members), dict(w.signers)
        how = r.choice(["limits", "revoke", "revoke", "vote", "policy", "chaincode", "authority", "bad", "peer", "remove"])
        a = r.choice(c["actors"])
        if how == "limits":
            c["limits"]["collection_window_ms"] = r.randrange(10 ** 4, 10 ** 7)
        elif how == "revoke":
            m = w.members[a["name"], r.choice(["peer", "collector", "collector"])]
            members[m.actor, m.role] = w.issue(m.actor, m.role, m.name)
            w.gone.append(m)
            revoked = [m.key.digest] + ([r.randbytes(32)] if r.random() < .3 else [])
            if r.random() < .8:
                revoked.sort()
            x = c["revocations"]
            for k in revoked:
                x = {"count": x["count"] + 1, "digest": v.digest("revocation", x["digest"] + k)}
            c["revocations"] = x
        elif how == "vote":
            a["suffrage"] = r.choice([0, 1, 2]), {}
        elif how == "policy":
            c["finality"] = r.choice([*POLICIES, (2, {"n": r.randrange(5)})])
        elif how == "chaincode":
            c["chaincodes"] = r.choice([[], [{"name": "eventdb", "version": "2", "digest": Z}]])
        elif how == "authority":
            key = Key()
            subject = name(f"{a['name']} second")
            der = Cert(key, key, subject, w.name, a["name"], "", f"{a['name']} second", 0, 10 ** 10 // 5, True).make()
            w.ca[a["name"]] = key, subject, der
            a["authorities"] = r.choice([[der], a["authorities"] + [der]])
        elif how == "peer":
            signers[a["name"]] = new = Signer(a["name"])
            ever.append(new)
            a["peer"] = {"name": "peer-9", "raft_id": c["next_raft_id"], "address": "x", "signing_key": new.key.public}
            c["next_raft_id"] += 1
        elif how == "remove" and len(c["actors"]) > 1:
            c["actors"].remove(a)
        elif how == "bad":
            f = r.choice(["limit", "raft", "label", "label", "name", "order", "authority", "no authority", "engine", "labels", "chaincode",
                          "replaced", "address", "version", "same authority", "network", "epoch", "key"])
            how = "bad " + f
            if f == "limit":
                c["limits"][r.choice(list(v.LIMITS))] = r.choice([0, 2 ** 40])
            elif f == "raft":
                a["peer"]["raft_id"] = r.choice([0, 1, c["next_raft_id"]])
            elif f == "label":
                c["labels"] = [r.choice(["", "a=b", "a b", "\u00e9", "x" * 129, "ok", "~!"])]
            elif f == "labels":
                c["labels"] = sorted(f"l{i}" for i in range(r.choice([32, 33])))
            elif f == "name":
                a["peer"]["name"] = r.choice(["", "A", "-a", "a" * 64])
            elif f == "order":
                c["actors"].reverse()
            elif f == "authority":
                a["authorities"] = a["authorities"] + [r.choice([b"", w.members[a["name"], "peer"].der])]
            elif f == "no authority":
                a["authorities"] = []
            elif f == "same authority":
                a["authorities"] = a["authorities"] * 2
            elif f == "engine":
                c["engine"][r.choice(["engine", "architecture"])] = r.choice(["", "x" * 5000, "a\nb"])
            elif f == "chaincode":
                c["chaincodes"] = [{"name": r.choice(["governance", "collector", "X", "a", "-"]), "version": "1", "digest": Z}]
            elif f == "version":
                c["chaincodes"] = [{"name": "eventdb", "version": r.choice(["", "a/b", "x" * 999, "\n"]), "digest": Z}]
            elif f == "replaced":
                c["replaced_collectors"] = [{"component": None, "until": r.choice([0, -1, 5])}] * r.choice([1, 16, 17])
            elif f == "address":
                a["peer"]["address"] = r.choice(["", "x", "a" * 999])
            elif f == "network":
                c["network"] = "other"
            elif f == "epoch":
                c["epoch"] += 1
            elif f == "key":
                a["peer"]["signing_key"] = r.choice([Z, c["actors"][0]["peer"]["signing_key"]])
        if c == w.config:
            continue
        what.append(how)
        h = w.header(height, next_config=c)
        who = w.voters()
        if r.random() < .2:
            who, f = endorsers(r, w)
            what.append(f"({f})")
        if how in ("vote", "remove") and r.random() < .5:
            who = [m for m in who if m.actor != a["name"]]
            what.append("(without it)")
        final = final_header(h, who)
        if r.random() < .1:
            up = w.header(height + 1, config=c, previous=v.header_digest(h))
            final = final_header(h, who, [up])
            what.append("(descendants)")
        changes.append({"config": c, "revoked": revoked, "finality": final})
        history.append((c, signers))
        w.config, w.members, w.signers = c, members, signers
    if not changes:
        return case_change(r)
    given, fault = list(changes), r.choice([None] * 12 + ["skips", "skips", "keys", "shuffled", "again", "fork"])
    one = r.choice(changes)
    if fault == "skips":
        given.remove(one)
    elif fault == "keys":
        one["revoked"] = r.choice([one["revoked"][::-1], one["revoked"][1:], one["revoked"] + [Z]])
    elif fault == "shuffled":
        r.shuffle(given)
    elif fault == "again":
        given.append(one)
    # A proof that rests on them, of now or of before.
    kind, at, now = r.choice(["checkpoint", "receipt", "receipt", "history", "evidence"]), height + r.choice([1, 1, 2, 0]), w.config
    if fault == "fork":  # another change of the first configuration
        w.config, w.signers = history[0]
        h = w.header(r.choice([1, 2, 5]), next_config={**w.config, "next_raft_id": 99})
        given.append({"config": {**w.config, "next_raft_id": 99}, "revoked": [], "finality": final_header(h, w.voters())})
    w.config, w.signers = history[-1 if at > height else -2]
    h = w.header(at, next_config=now)
    if kind == "evidence":  # with a key of before or of now
        signer = r.choice(ever)
        lower, upper = (signer.sign(v.vote_for(w.header(3))) for _ in range(2))
        p = 0, {"lower": lower, "upper": upper, "headers": []}
        return Case(f"change/evidence/{fault}/{'+'.join(what)}", proof_file(kind, [p], w.text, given), w.text)
    revoked_sender = [m for m in w.gone if m.role == "collector"]
    if kind == "receipt":
        sender = r.choice(revoked_sender) if revoked_sender and r.random() < .7 else r.choice(
            [m for (a, role), m in w.members.items() if role == "collector"])
        p, h = make_receipt(r, w, at, sender, None, False, False, 0, {"next_config_root": h["next_config_root"]})
    if kind == "history":
        values = [v.encode(v.EVENT, an_event(r, 0))]
        p, h = pages_of(r, w, "eventdb", LOGS[0].encode(), values[:r.randrange(2)], [w.members["actor-a", "collector"].member], None)[-1]
        if at == height:
            h = w.header(at, state_root=h["state_root"])
    who = w.voters()
    if r.random() < .25:
        one = r.choice(ever)
        who = [one if x.actor == one.actor else x for x in who]
        what.append("(old peer)")
    if r.random() < .2:
        who = sorted(r.sample(who, r.randrange(len(who) + 1)), key=lambda x: x.actor)
    above = []
    if at == height and r.random() < .3:  # endorsed across the change
        above = [w.header(at + 1, r.choice([now, w.config]), previous=v.header_digest(h), time_nano=h["time_nano"] + 5)]
        what.append("(across)")
    final = final_header(h, who, above)
    p = final if kind == "checkpoint" else {**p, "finality": final}
    return Case(f"change/{kind}/{fault}/{'+'.join(what)}", proof_file(kind, [p], w.text, given), w.text)


def case_resume(r):
    """A resume whose base may change the configuration, and a block below it, at its height or above it."""
    w = World(r, r.choice([3, 4, 5]), r.choice(POLICIES), algorithms=(0, 1))
    text, old = json.dumps(w.genesis).encode(), w.voters()
    fault = r.choice([None] * 8 + ["few", "role", "revoked", "epoch", "request", "old keys", "configuration", "address", "abandoned"])
    changed, changes = {**w.config, "labels": ["x"]}, []
    before = v.Known(r.choice([w.config, changed]), ())
    chain = [w.header(5)]
    for _ in range(r.choice([1, 1, 2, v.WINDOW - 1, v.WINDOW])):
        chain.append(w.header(chain[-1]["height"] + 1, previous=v.header_digest(chain[-1])))
    base, at = chain[-1], chain[-1]["height"] + 1
    base["next_config_root"] = before.root
    actors = sorted(s.actor for s in r.sample(old, 1 if fault == "few" else len(old) - r.randrange(2)))
    admins = [w.members[a, "client" if fault == "role" and a == actors[-1] else "admin"] for a in actors]
    new = [Signer(a) for a in actors]
    place = lambda s: {"name": "peer-1", "address": "x" if fault == "address" else "x:1", "signing_key": s.key.public}
    resume = {"epoch": r.choice([0] if fault == "epoch" else [1, 2**40]), "base": base, "time_nano": base["time_nano"],
              "signers": {s.actor: {"newest": None, "peer": place(s)} for s in new},
              "dropped": [s.actor for s in old if s.actor not in actors and r.random() < .5],
              "revoked": [admins[0].key.digest if fault == "revoked" else Z]}
    call, requests = {"chaincode": "governance", "function": "resume", "argument": v.encode(v.RESUME, resume)}, []
    for admin in admins:
        s = {"network": w.network, "epoch": 0, "sender": admin.member, "nonce": r.randbytes(16), "expires_at": at, "call": call_digest(call)}
        if fault == "request":
            s[r.choice(["epoch", "expires_at"])] += 1
        requests.append({"header": s, "call": call, "signature": admin.sign(v.object_digest("request", v.REQUEST, s))})
    proposal, after = v.resume_proposal(resume, requests, [admin.der for admin in admins]), v.resumed(resume, before).config
    after["next_raft_id"] += fault == "configuration"
    h = w.header(at, before.config, after, previous=v.header_digest(base), proposal=v.object_digest("proposal", v.PROPOSAL, proposal["header"]))
    who = old if fault == "old keys" else new
    if before.config is changed:
        changes.append({"config": changed, "revoked": [], "finality": final_header(base, who, [h]), "resume": proposal})
    elif r.random() < .5:  # a change on the abandoned chain
        changes.append({"config": changed, "revoked": [], "finality": final_header(w.header(at + r.randrange(3), next_config=changed), old)})
    changes.append({"config": after, "revoked": resume["revoked"], "finality": final_header(h, who), "resume": proposal})
    final = r.choice([final_header(chain[0], who, [*chain[1:], h]), final_header(h, who), final_header(w.header(at + 1, after), who)])
    if fault == "abandoned":
        final = final_header(w.header(at + r.randrange(2), before.config), old)
    return Case(f"resume/{fault}", proof_file("checkpoint", [final], text, changes), text, lie=bool(fault))


# ---------------------------------------------------------------- certificates of odd forms

def odd_certificate(r, w, actor, role, cn):
    """A certificate that its authority has issued, in a form that may be refused."""
    ca, issuer, _ = w.ca[actor]
    key = Key(r.randrange(2))
    t = w.START
    c = Cert(key, ca, issuer, w.name, actor, role, cn, t - 5, t + 10 ** 7)
    good = f"spiffe://{w.name}/{actor}/{role}/{cn}"
    usage = lambda *o: extension(37, tlv(0x30, *[tlv(6, x) for x in o]))
    san = lambda *n: extension(17, tlv(0x30, *n))
    server = bytes.fromhex("2b06010505070301")
    ext = lambda *e: ("ext", list(e))
    changes = {
        "version 1": ("version", b"\2\1\0"), "version long": ("version", b"\2\2\0\2"), "serial empty": ("serial", b"\2\0"),
        "serial long": ("serial", tlv(2, b"\1" * 200)), "serial negative": ("serial", b"\2\1\xff"),
        "serial other": ("serial", b"\4\1\7"), "no serial": ("serial", b""),
        "alg NULL": ("alg", tlv(0x30, v.ALGORITHMS[ca.algorithm], b"\5\0")),
        "both NULL": (("alg", "alg2"), tlv(0x30, v.ALGORITHMS[ca.algorithm], b"\5\0")),
        "alg other": ("alg", tlv(0x30, v.ALGORITHMS[1 - ca.algorithm])),
        "both other": (("alg", "alg2"), tlv(0x30, v.ALGORITHMS[1 - ca.algorithm])),
        "issuer other": ("issuer", name("other")), "issuer empty": ("issuer", tlv(0x30)),
        "backwards": ("times", [utc(t + 5), utc(t)]), "one second": ("times", [utc(t + 20), utc(t + 20)]),
        "generalized": ("times", [tlv(0x18, b"20251219094313Z"), tlv(0x18, b"20281219094313Z")]),
        "far": ("times", [utc(t - 5), tlv(0x18, b"99991231235959Z")]),
        "leap": ("times", [utc(t - 5), tlv(0x17, b"281231235960Z")]), "feb 29": ("times", [utc(t - 5), tlv(0x17, b"280229000000Z")]),
        "no feb 29": ("times", [utc(t - 5), tlv(0x17, b"270229000000Z")]), "hour 24": ("times", [utc(t - 5), tlv(0x17, b"271231240000Z")]),
        "1970": ("times", [tlv(0x17, b"700101000000Z"), utc(t + 99)]), "1969": ("times", [tlv(0x17, b"691231235959Z"), utc(t + 99)]),
        "1950": ("times", [tlv(0x17, b"500101000000Z"), utc(t + 99)]), "year 0": ("times", [tlv(0x18, b"00000101000000Z"), utc(t + 99)]),
        "2049": ("times", [utc(t - 5), tlv(0x17, b"491231235959Z")]), "zone": ("times", [utc(t - 5), tlv(0x17, b"2712312359+0000")]),
        "no seconds": ("times", [utc(t - 5), tlv(0x17, b"2712312359Z")]), "fraction": ("times", [utc(t - 5), tlv(0x18, b"20281219094313.5Z")]),
        "three times": ("times", [utc(t - 5), utc(t + 99), utc(t + 99)]), "sign": ("times", [utc(t - 5), tlv(0x17, b"+71231235959Z")]),
        "printable": ("subject", name(cn, 0x13)), "ia5": ("subject", name(cn, 0x16)), "cn other": ("subject", name(cn + "x")),
        "cn twice": ("subject", tlv(0x30, *[tlv(0x31, tlv(0x30, b"\6\3\x55\4\3", tlv(0xC, cn.encode())))] * 2)),
        "cn twice in set": ("subject", tlv(0x30, tlv(0x31, *[tlv(0x30, b"\6\3\x55\4\3", tlv(0xC, cn.encode()))] * 2))),
        "cn in one set": ("subject", tlv(0x30, tlv(0x31, tlv(0x30, b"\6\3\x55\4\x0a", tlv(0xC, b"z")), tlv(0x30, b"\6\3\x55\4\3", tlv(0xC, cn.encode()))))),
        "empty set": ("subject", tlv(0x30, tlv(0x31), tlv(0x31, tlv(0x30, b"\6\3\x55\4\3", tlv(0xC, cn.encode()))))),
        "no cn": ("subject", tlv(0x30)), "subject triple": ("subject", tlv(0x30, tlv(0x31, tlv(0x30, b"\6\3\x55\4\3", tlv(0xC, cn.encode()), b"\5\0")))),
        "unused bits": ("unused", b"\1"), "no bits": ("unused", b""), "behind": ("end", b"\0"), "behind signed": ("tail", b"\5\0"),
        "unique id": ("between", tlv(0x81, b"\0\1")), "unique id 2": ("between", tlv(0x82, b"\0\1")),
        "spki null": ("spki", tlv(0x30, v.EC_KEY if key.algorithm else v.ED_KEY, key.public, b"\5\0")),
        "rsa": ("spki", tlv(0x30, tlv(0x30, bytes.fromhex("06092a864886f70d0101010500")), tlv(3, b"\0" + bytes(140)))),
        "off curve": ("spki", tlv(0x30, v.EC_KEY, b"\4" + r.randbytes(64))), "compressed": ("spki", tlv(0x30, v.EC_KEY, b"\2" + r.randbytes(64))),
        "no usage": ext(san(uri(good))), "server": ext(san(uri(good)), usage(server)), "both usages": ext(san(uri(good)), usage(server, v.CLIENT_AUTH)),
        "usage empty": ext(san(uri(good)), usage()), "usage junk": ext(san(uri(good)), extension(37, tlv(0x30, tlv(6, v.CLIENT_AUTH), b"\5\0"))),
        "usage behind": ext(san(uri(good)), extension(37, tlv(0x30, tlv(6, v.CLIENT_AUTH)) + b"\5\0")),
        "critical san": ext(extension(17, tlv(0x30, uri(good)), b"\xff")), "critical 01": ext(extension(17, tlv(0x30, uri(good)), b"\1")),
        "critical false": ext(extension(17, tlv(0x30, uri(good)), b"\0")), "san twice": ext(san(uri(good)), san(uri(good))),
        "unknown": ext(san(uri(good)), extension(99, b"x")), "unknown critical": ext(san(uri(good)), extension(99, b"x", b"\xff")),
        "unknown twice": ext(san(uri(good)), extension(99, b"x"), extension(99, b"y")),
        "key usage junk": ext(san(uri(good)), extension(15, b"junk", b"\xff")), "ca": ext(san(uri(good)), extension(19, b"\x30\3\1\1\xff")),
        "not ca": ext(san(uri(good)), extension(19, b"\x30\0", b"\xff")), "not ca 0": ext(san(uri(good)), extension(19, b"\x30\3\1\1\0")),
        "path length": ext(san(uri(good)), extension(19, b"\x30\3\2\1\0")), "name constraints": ext(san(uri(good)), extension(30, b"\x30\0")),
        "no extension": ext(), "dns too": ext(san(tlv(0x82, b"x"), uri(good))), "other name": ext(san(uri(good), tlv(0xA0, b"junk"))),
        "universal": ext(san(uri(good), b"\5\0")), "long tag": ext(san(uri(good), b"\x9f\x20\0")), "two uris": ext(san(uri(good), uri(good))), "two uris other": ext(san(uri("http://x"), uri(good))),
        "uri slash": ext(san(uri(good + "/"))), "uri query": ext(san(uri(good + "?"))), "uri case": ext(san(uri(good.replace("spiffe", "SPIFFE")))),
        "uri utf8": ext(san(uri(good.encode() + b"\xff"))), "uri newline": ext(san(uri(good + "\n"))), "uri nothing": ext(san(uri("spiffe://"))),
        "uri role": ext(san(uri(good.replace("/" + role + "/", "/root/")))), "san behind": ext(extension(17, tlv(0x30, uri(good)) + b"\0\0")),
        "empty oid": ext(san(uri(good)), extension(0, b"", oid=b"")), "odd oid": ext(san(uri(good)), extension(0, b"", oid=b"\x80")),
        "long": ext(san(uri(good)), extension(99, b"x" * 7600)), "too long": ext(san(uri(good)), extension(99, b"x" * 8100)),
        "nothing odd": ("version", b"\2\1\2"),
    }
    what = r.choice([*changes, "long length", "signature", "high s", "indefinite", "alg3", "padded", "s negative", "small key", "tail r"])
    sign = None
    if what in changes:
        fields, value = changes[what]
        for f in [fields] if isinstance(fields, str) else fields:
            setattr(c, f, value)
    elif what == "signature":
        sign = lambda m: ca.sign_der(m + b"x")
    elif what == "high s" and ca.algorithm:
        def sign(m):
            r_, s = v.decode_dss_signature(ca.sign_der(m))
            return v.encode_dss_signature(r_, v.P256_N - s)
    elif what == "padded" and ca.algorithm:
        def sign(m):
            r_, s = v.decode_dss_signature(ca.sign_der(m))
            return tlv(0x30, tlv(2, b"\0\0" + r_.to_bytes(32, "big")), tlv(2, b"\0" + s.to_bytes(32, "big")))
    elif what == "s negative" and ca.algorithm:
        def sign(m):
            r_, s = v.decode_dss_signature(ca.sign_der(m))
            return tlv(0x30, tlv(2, r_.to_bytes(32, "big")), tlv(2, s.to_bytes(32, "big")))
    elif what == "tail r":
        sign = lambda m: ca.sign_der(m) + b"\0"
    elif what == "small key":
        key.algorithm, key.public = 0, r.choice([b"\1" + bytes(31), bytes(32), b"\xec" + b"\xff" * 30 + b"\x7f", b"\xee" + b"\xff" * 31,
                                                 b"\1" + bytes(30) + b"\x80"])
        key.digest = v.digest("public key", b"\0" + key.public)
        c.spki = tlv(0x30, v.ED_KEY, key.public)
        key.sign = lambda m, high=False: r.choice([b"\1" + bytes(63), key.public + bytes(32)])
    der = c.make(sign)
    if what == "long length":
        i = der.index(b"\2\1\2")
        der = der[:2] + der[2:]
        der = b"\x30\x83\0" + der[2:] if der[1] == 0x82 else b"\x30\x82\0" + der[2:]
    elif what == "indefinite":
        der = b"\x30\x80" + der[4 if der[1] == 0x82 else 3:] + b"\0\0"
    return what, Who(actor, role, cn, key, der)


def case_certificate(r):
    w = a_world(r)
    what, odd = odd_certificate(r, w, r.choice(w.voters()).actor, "collector", "collector-1")
    p, h = make_receipt(r, w, 20, odd, None, False, False, 0)
    p["finality"] = final_header(h, w.voters())
    return Case(f"certificate/{what}", proof_file("receipt", [p], w.text), w.text)


def case_authority(r):
    """Authorities of odd forms, in a genesis or in a change."""
    w = World(r, r.choice([1, 3]), algorithms=(0, 1))
    text = json.dumps(w.genesis).encode()
    a = r.choice(w.config["actors"])
    key, subject, _ = w.ca[a["name"]]
    basic, junk = lambda b, c=b"\xff": extension(19, b, c), r.choice([b"", b"x", b"\x30\0"])
    ca = basic(b"\x30\3\1\1\xff")
    changes = {
        "path length": ("ext", [basic(b"\x30\6\1\1\xff\2\1\0")]), "not critical": ("ext", [basic(b"\x30\3\1\1\xff", None)]),
        "true 1": ("ext", [basic(b"\x30\3\1\1\1")]), "false": ("ext", [basic(b"\x30\3\1\1\0")]), "empty": ("ext", [basic(b"\x30\0")]),
        "junk behind true": ("ext", [basic(b"\x30\5\1\1\xff\x99\x99")]), "behind": ("ext", [basic(b"\x30\3\1\1\xff\0")]),
        "value behind": ("ext", [basic(b"\x30\3\1\1\xff\5\0")]), "path first": ("ext", [basic(b"\x30\6\2\1\0\1\1\xff")]),
        "no basic": ("ext", []), "twice": ("ext", [ca, ca]), "constraints": ("ext", [ca, extension(30, junk)]),
        "constraints critical": ("ext", [ca, extension(30, junk, b"\xff")]), "unknown critical": ("ext", [ca, extension(99, junk, b"\xff")]),
        "usage": ("ext", [ca, extension(15, junk), extension(37, junk), extension(17, junk)]), "version 1": ("version", b"\2\1\0"),
        "issuer": ("issuer", name("another")), "issuer junk": ("issuer", tlv(0x30, b"junk")), "expired": ("times", [utc(1), utc(2)]),
        "backwards": ("times", [utc(9), utc(2)]), "subject": ("subject", name("another")), "long": ("ext", [ca, extension(99, b"x" * 7900)]),
        "too long": ("ext", [ca, extension(99, b"x" * 8192)]), "behind all": ("end", b"\0"), "unused": ("unused", b"\3"), "fine": ("version", b"\2\1\2"),
        "alg other": (("alg", "alg2"), tlv(0x30, v.ALGORITHMS[1 - key.algorithm])), "rsa": ("spki", tlv(0x30, tlv(0x30, b"\5\0"), tlv(3, b"\0" + bytes(99)))),
        "off curve": ("spki", tlv(0x30, v.EC_KEY, b"\4" + bytes(64))), "subject junk": ("subject", tlv(0x30, b"junk"))}
    what = r.choice(list(changes))
    c = Cert(key, key, subject, w.name, a["name"], "", a["name"] + " authority", 0, 10 ** 9 * 2, True)
    fields, value = changes[what]
    for f in [fields] if isinstance(fields, str) else fields:
        setattr(c, f, value)
    der = c.make()
    if what in ("subject", "subject junk"):
        w.ca[a["name"]] = key, c.subject, der
        w.members[a["name"], "admin"] = w.issue(a["name"], "admin", "admin-1")
    if r.random() < .5:
        a["authorities"] = r.choice([[der], a["authorities"] + [der]])
        w.seal()
        text = json.dumps(w.genesis).encode()
        h = w.header(4)
        final = final_header(h, w.voters())
        claim = {"block": v.header_digest(h).hex(), "block_time_nano": h["time_nano"], "endorsed_by": [m.actor for m in w.voters()],
                 "height": 4, "state_root": "00" * 32, "voters": len(w.voters())}
        return Case(f"authority/genesis/{what}", {"kind": "checkpoint", "version": 1, "network": w.network.hex(), "claim": claim,
                                                  "proofs": [v.encode(v.FINAL, final).hex()]}, text)
    new = copy.deepcopy(w.config)
    next(x for x in new["actors"] if x["name"] == a["name"])["authorities"] = [der]
    good = final_header(w.header(4, next_config=new), w.voters())
    return Case(f"authority/change/{what}", proof_file("checkpoint", [final_header(w.header(9, config=new), w.voters())], text,
                                                       [{"config": new, "revoked": [], "finality": good}]), text)


def case_votes(r):
    """Two votes, with the headers between them."""
    w = a_world(r)
    one = two = w.signers[r.choice(w.config["actors"])["name"]]
    fault = r.choice([None] * 5 + ["one chain", "two keys", "stranger", "network", "signature", "missing", "link", "height", "turned"])
    if fault == "two keys":
        two = Signer(one.actor)
    elif fault == "stranger":
        one = two = Signer(one.actor)
    chain = [w.header(7)]
    low = v.vote_for(chain[0] if fault == "one chain" else w.header(7))
    for i in range(r.choice([0, 0, 1, 2, 5, v.WINDOW, v.WINDOW + 1])):
        chain.append(w.header(8 + i + (fault == "height" and i == 0), previous=v.header_digest(chain[-1])))
    if fault == "network":
        low["network"] = r.randbytes(32)
    lower, upper, headers = one.sign(low), two.sign(v.vote_for(chain[-1])), chain[1:]
    if fault == "signature":
        upper["signature"] = lower["signature"]
    elif fault == "missing":
        headers = headers[1:]
    elif fault == "link" and headers:
        r.choice(headers)["previous"] = Z
    elif fault == "turned":
        lower, upper = upper, lower
    p = 0, {"lower": lower, "upper": upper, "headers": headers}
    return Case(f"votes/{fault}", proof_file("evidence", [p], w.text), w.text,
                lie=fault in ("one chain", "two keys", "stranger", "network", "signature"))


def case_evidence(r):
    w = a_world(r)
    a = r.choice(w.config["actors"])["name"]
    tag = r.choice([1, 2])
    role = "collector" if tag == 2 else "peer"
    one = two = w.members[a, role]
    fault = r.choice([None] * 6 + ["role", "same", "place", "other member", "renewed", "expired", "network", "signature", "names",
                                   "stranger", "not issued", "certificate", "resigned"])
    t = w.created // 10 ** 9
    if fault == "role":
        one = two = w.members[a, r.choice(v.ROLES)]
    elif fault == "other member":
        two = w.issue(a, role, "other")
    elif fault == "renewed":
        two = w.issue(a, role, one.name, Key(r.randrange(2)))
    elif fault == "expired":
        two = w.issue(a, role, one.name, begin=t - 100, end=t - 99)
    elif fault == "stranger":
        one = two = w.issue("actor-z", role, one.name, ca=a)
    elif fault == "not issued":
        two = w.issue(a, role, one.name, ca=r.choice(list(w.ca)))

    def statement(who, n):
        net = r.randbytes(32) if fault == "network" and n else w.network
        names = who.member if fault != "names" else r.choice([who.member, w.members[a, "admin"].member])
        place = 7 + (fault == "place" and n and (tag == 2 or r.random() < .5))
        x = bytes([0 if fault in ("same", "resigned") else n]) * 32
        if tag == 1:
            s = {"network": net, "leader": names, "term": 3, "raft_index": 9, "height": place, "time_nano": 1,
                 "previous": x if fault == "place" else Z, "certificates_root": Z, "envelopes_root": x, "envelopes": 1}
            d = v.object_digest("proposal", v.PROPOSAL, s)
        else:
            s = {"network": net, "sender": names, "incarnation": 1, "sequence": place, "previous": x, "created_nano": 1, "count": 1,
                 "calls_root": Z, "component": None, "executable": Z}
            d = v.object_digest("batch", v.BATCH, s)
        if fault == "signature" and n:
            d = Z
        return {"statement": s, "signature": who.sign(d), "certificate": who.der if fault != "certificate" or not n else r.choice(
            [b"", w.members[a, "admin"].der])}

    p = tag, {"first": statement(one, 0), "second": statement(two, 1)}
    return Case(f"evidence/{('proposal', 'batch')[tag - 1]}/{fault}", proof_file("evidence", [p], w.text), w.text,
                lie=fault in ("same", "resigned", "place", "other member", "signature", "network"))


# ---------------------------------------------------------------- a member of the running network that lies

class Demo:
    """The running network, with the keys of all its members."""

    def __init__(self):
        self.genesis = v.read_genesis(GENESIS)
        self.network = self.genesis.network
        self.members, self.signers = {}, {}
        for f in glob.glob(NET + "/actors/*/*/*.key") + glob.glob(HERE + "/old/actors0/*/*/*.key") + glob.glob(HERE + "/extra/cx/*.key"):
            if "/ca/" in f:
                continue
            try:
                key = Key.load(f)
            except ValueError:
                raw = base64.b64decode("".join(open(f).read().split("-----")[2].split()))
                key = Key(private=v.ed25519.Ed25519PrivateKey.from_private_bytes(raw[16:48]))
            if f.endswith("/signing.key"):
                actor = f.split("/")[-3]
                self.signers[actor] = Signer(actor, key)
                continue
            pem = open(f[:-4] + ".pem").read()
            der = base64.b64decode("".join(pem.split("-----")[2].split()))
            c = v.parse(der)
            self.members.setdefault((c.actor, c.role), []).append(Who(c.actor, c.role, c.name, key, der))


DEMO = None


def case_liar(r):
    """One actor of the running network, with all of its keys and all honest proofs, makes a false statement."""
    global DEMO
    DEMO = DEMO or Demo()
    d = DEMO
    actor = r.choice(["provider", "developer", "user"])
    mine = [m for (a, _), ms in d.members.items() if a == actor for m in ms]
    f = pick(r)
    kind = f["kind"]
    proofs = [v.decode(v.KINDS_OF_FILES[kind], bytes.fromhex(p)) for p in f["proofs"]]
    confs = [v.decode(v.CHANGE, bytes.fromhex(c)) for c in f.get("configurations", [])]
    p = proofs[-1]
    final = p if kind == "checkpoint" else p["finality"]
    h = final["header"]
    what = r.choice(["event", "result", "state", "time"] if kind == "receipt" else ["empty", "event", "state"] if kind != "checkpoint" else ["state", "time"])
    if kind == "receipt":
        request, s = p["statement"]
        if p["subject"][0] == 0 and what in ("event", "result"):
            s["sender"] = d.members.get((actor, "admin" if request else "collector"), mine)[0].member if r.random() < .5 else s["sender"]
            call = p["subject"][1]["call"]
            if what == "event":
                call["argument"] = argument(r, 0)
            else:
                p["result"]["code"] = r.choice([0, 101, 109])
                p["result"]["output"] = b"forged"
            if request:
                s["call"] = call_digest(call)
            else:
                s["calls_root"], s["count"] = call_digest(call), 1
                p["subject"][1]["place"] = {"index": 0, "count": 1, "path": []}
            signer = r.choice([m for m in mine if m.member == s["sender"]] or mine)
            signed = v.object_digest("request", v.REQUEST, s) if request else v.object_digest("batch", v.BATCH, s)
            if r.random() < .7:
                p["signature"], p["certificate"] = signer.sign(signed), signer.der
            p["result"]["id"] = tx_id(s, request, 0)
            envelope = v.digest("envelope", signed + v.SIGNATURE.write(p["signature"]))
            h["transactions_root"] = v.digest("transaction", envelope + v.U32.write(0) + v.RESULT.write(p["result"]))
            h["transactions"], p["path"] = 1, {"index": 0, "count": 1, "path": []}
    elif kind in ("history", "recordings"):
        values = {b"\0\6config": b"x"}
        if what == "event":
            e = {"provenance": {"tx_id": r.randbytes(32), "sender": r.choice(mine).member, "height": 5, "index": 0, "time_nano": 5},
                 "value": argument(r, 0) if kind == "history" else p["log"].split(b"/", 1)[1]}
            leaf = v.digest("log entry", v.PROVENANCE.write(e["provenance"]) + v.digest("value", e["value"]))
            p["entries"], p["head"], p["from"], p["beside"] = [e], {"length": 1, "peaks": [leaf]}, 0, []
            values[bytes([2, 7]) + b"eventdb" + p["log"]] = v.encode(v.LOG_HEAD, p["head"])
        elif what == "empty":
            p["entries"], p["head"], p["from"], p["beside"] = [], {"length": 0, "peaks": []}, 0, []
            if r.random() < .3:  # another's real header
                g = pick(r)
                while g["kind"] != "checkpoint":
                    g = pick(r)
                p["finality"] = final = v.decode(v.FINAL, bytes.fromhex(g["proofs"][0]))
                h = final["header"]
        if what != "state":
            proofs = [p]
        state = State(values)
        p["head_proof"] = state.prove(bytes([2, 7]) + b"eventdb" + p["log"])
        if what != "state":
            h["state_root"] = state.root
    if what == "time":
        h["time_nano"] += r.choice([1, 10 ** 9])
    if what == "state":
        h["state_root"] = r.randbytes(32)
    peer, others = d.signers[actor], final["signatures"]
    how = r.choice(["one", "twice", "under all names", "stolen signatures", "earlier"])
    who = {"twice": [peer] * r.choice([2, 3]), "under all names": [Signer(a, peer.key) for a in sorted(d.signers)]}.get(how, [peer])
    final.update(final_header(h, who))
    if how == "stolen signatures":
        final["signatures"] = dict(sorted({**others, **final["signatures"]}.items()))
    elif how == "earlier" and confs:  # learn fewer changes
        confs = confs[:r.randrange(len(confs))]
    return Case(f"liar/{kind}/{what}/{how}", proof_file(kind, proofs, GENESIS, confs), lie=True)


def case_liar_change(r):
    """A false configuration change by one member, and a proof that rests on it."""
    global DEMO
    DEMO = DEMO or Demo()
    d = DEMO
    actor = r.choice(["provider", "developer", "user"])
    f = pick(r)
    while f["kind"] != "checkpoint" and not f.get("configurations"):
        f = pick(r)
    confs = [v.decode(v.CHANGE, bytes.fromhex(c)) for c in f.get("configurations", [])]
    keep = r.randrange(len(confs) + 1)
    known = d.genesis.known[0].config if not keep else confs[keep - 1]["config"]
    c = copy.deepcopy(known)
    how = r.choice(["alone", "policy", "keys"])
    if how == "alone":
        for a in c["actors"]:
            a["suffrage"] = (1 if a["name"] == actor else 0), {}
        c["finality"] = c["lifecycle"] = (1, {})
    elif how == "policy":
        c["finality"] = 2, {"n": 1}
    else:
        for a in c["actors"]:
            if a["name"] != actor:
                a["peer"]["signing_key"] = r.randbytes(32)
    height = 10 ** r.choice([1, 2, 3, 6])
    root = v.object_digest("config", v.CONFIG, known if r.random() < .6 else c | {"next_raft_id": 99})
    new = v.object_digest("config", v.CONFIG, c)
    h = {"network": d.network, "height": height, "previous": Z, "proposal": Z, "transactions_root": Z, "transactions": 1,
         "state_root": Z, "config_root": root, "next_config_root": new, "time_nano": 1797709347 * 10 ** 9,
         "raft_index": height}
    peer = d.signers[actor]
    change = {"config": c, "revoked": [], "finality": final_header(h, [peer] * r.choice([1, 2]))}
    top = final_header({**h, "height": height + 1, "config_root": new, "previous": v.header_digest(h)}, [peer])
    return Case(f"liar change/{how}", proof_file("checkpoint", [top], GENESIS, confs[:keep] + [change]), lie=True)


def case_genesis(r):
    """Odd genesis files, with a checkpoint of theirs."""
    w = World(r, r.choice([1, 2, 3]), algorithms=(0, 1))
    c = w.config
    a = r.choice(c["actors"])
    how = r.choice(["label", "limit", "raft", "name", "chaincode", "engine", "suffrage", "policy", "staging", "authority", "approval", "twice",
                    "role", "missing", "expired", "json", "json", "json", "json", "left out", "left out", "revocations", "replaced", "order", "algorithm",
                    "same authority", "stranger", "time", "no peer", "executables", "epoch", "key"])
    if how == "label":
        c["labels"] = sorted({r.choice(["", "a=b", "a b", "\u00e9", "x" * 129, "x" * 128, "ok", "~!"])})
    elif how == "limit":
        n = r.choice(list(v.LIMITS))
        _, low, high = v.LIMITS[n]
        c["limits"][n] = r.choice([low, high, high + 1, max(0, low - 1)])
    elif how == "raft":
        a["peer"]["raft_id"] = r.choice([0, 1, 2, c["next_raft_id"], c["next_raft_id"] - 1])
    elif how == "name":
        r.choice([a["peer"], c["chaincodes"][0]])["name"] = r.choice(["", "a_b", "a.b", "9", "a-", "a" * 63, "a" * 64])
    elif how == "chaincode":
        c["chaincodes"] = [{"name": n, "version": "1", "digest": Z} for n in r.choice([["a", "a"], ["b", "a"], ["governance"], ["collector"], ["a", "b"]])]
    elif how == "engine":
        c["engine"]["engine"] = r.choice(["", "\n", "x" * 999])
    elif how == "suffrage":
        a["suffrage"] = 0, {}
    elif how == "staging":
        a["suffrage"] = 2, {}
    elif how == "no peer":
        a["peer"], a["suffrage"] = None, (r.choice([0, 1, 2]), {})
    elif how == "policy":
        c[r.choice(["finality", "lifecycle"])] = r.choice([(0, {}), (3, {}), (2, {"n": 0}), (2, {"n": 1}), (2, {"n": 3}), (2, {"n": 9})])
    elif how == "authority":
        a["authorities"] = r.choice([[], a["authorities"] + [b"x"], a["authorities"] + [w.members[a["name"], "peer"].der]])
    elif how == "same authority":
        a["authorities"] *= 2
    elif how == "revocations":
        c["revocations"] = {"count": r.choice([0, 1]), "digest": r.choice([Z, b"\1" * 32])}
    elif how == "replaced":
        c["replaced_collectors"] = [{"component": r.choice([None, Z]), "until": r.choice([0, -1])}] * r.choice([1, 16, 17])
    elif how == "executables":
        c["executables"] = [Z, b"\1" * 32]
    elif how == "epoch":
        c["epoch"] = 1
    elif how == "key":
        a["peer"]["signing_key"] = r.choice([Z, c["actors"][0]["peer"]["signing_key"]])
    elif how == "order":
        c["actors"].reverse()
    elif how == "role":
        w.members[a["name"], "admin"] = w.members[a["name"], "client"]
    elif how == "expired":
        t = w.created // 10 ** 9
        w.members[a["name"], "admin"] = w.issue(a["name"], "admin", "x", begin=t - 9, end=t - r.choice([0, 1]))
    elif how == "time":
        w.created = r.choice([0, -1, w.created, 2 ** 62, w.created + 999999999])
    w.seal()
    g = w.genesis
    ap = g["approvals"]
    if how == "approval":
        x = r.choice(ap)
        x["signature"] = r.choice([x["signature"][:-2] + "00", "", x["signature"].upper(), "zz"])
    elif how == "twice":
        ap.append(r.choice(ap))
    elif how == "missing":
        ap.pop()
    elif how == "algorithm":
        x = r.choice(ap)
        x["algorithm"] = r.choice(["ed25519", "ecdsa-p256", "Ed25519", 0])
    elif how == "stranger":
        m = w.issue(a["name"], "admin", "admin-2")
        ap.append({"certificate": m.der.hex(), "algorithm": "ed25519", "signature": m.key.sign(v.digest("genesis approval", w.network)).hex()})
        r.shuffle(ap)
    elif how == "left out":
        owner = r.choice([g["genesis"]["config"]] * 5 + [g["genesis"]["config"]["limits"], g, g["genesis"], r.choice(g["genesis"]["config"]["actors"])])
        k = r.choice(list(owner))
        del owner[k]
        how += " " + k
    elif how == "json":
        places = [p for p in leaves(g) if p]
        p = r.choice(places)
        o = g
        for k in p[:-1]:
            o = o[k]
        if isinstance(o, dict) and r.random() < .4:
            o["x"] = 1
        else:
            old = o[p[-1]]
            o[p[-1]] = r.choice([None, True, -1, 1.0, "", [], {}, str(old), [old], old.upper() if isinstance(old, str) else old,
                                 float(old) if type(old) is int else old])
        how += " " + ".".join(str(k) for k in p if isinstance(k, str))
    text = json.dumps(g)
    voters = w.voters()
    h = w.header(4)
    final = final_header(h, sorted(voters, key=lambda m: m.actor))
    claim = {"block": v.header_digest(h).hex(), "block_time_nano": h["time_nano"], "endorsed_by": sorted(m.actor for m in voters),
             "height": 4, "state_root": "00" * 32, "voters": len(voters)}
    f = {"kind": "checkpoint", "version": 1, "network": w.network.hex(), "claim": claim, "proofs": [v.encode(v.FINAL, final).hex()]}
    return Case(f"genesis/{how}", f, text.encode())


# ---------------------------------------------------------------- odd points of the curve

def add(a, b):
    (x1, y1), (x2, y2) = a, b
    t = v.D * x1 * x2 * y1 * y2
    return ((x1 * y2 + x2 * y1) * pow(1 + t, -1, v.P) % v.P, (y1 * y2 + x1 * x2) * pow(1 - t, -1, v.P) % v.P)


def times(n, a):
    out = 0, 1
    while n:
        if n & 1:
            out = add(out, a)
        a, n = add(a, a), n >> 1
    return out


def point(y, odd=0):
    x = v.sqrt((y * y - 1) * pow(v.D * y * y + 1, -1, v.P) % v.P)
    return (x if x & 1 == odd else -x % v.P), y


def pack(a):
    return (a[1] | (a[0] & 1) << 255).to_bytes(32, "little")


BASE, ORDER = point(4 * pow(5, -1, v.P) % v.P), 2 ** 252 + 27742317777372353535851937790883648493


class OddKey:
    """An Ed25519 key with a part of small order, or of nothing else; signs so that `how` says which equation holds."""
    algorithm = 0

    def __init__(self, r, how):
        self.r, self.how = r, how
        self.torsion = point(r.choice([y for y in sorted(v.SMALL) if y not in (0, 1, v.P - 1)]))
        self.a = r.randrange(ORDER)
        a = times(self.a, BASE)
        self.public = pack(self.torsion if how == "small" else a if how in ("large s", "R torsion", "plain") else add(a, self.torsion))
        self.digest = v.digest("public key", b"\0" + self.public)

    def sign(self, m, high=False):
        while True:
            n = self.r.randrange(ORDER)
            point_r = times(n, BASE)
            if self.how == "R torsion":
                point_r = add(point_r, self.torsion)
            big_r = pack(point_r)
            k = int.from_bytes(hashlib.sha512(big_r + self.public + m).digest(), "little") % ORDER
            if self.how == "small" and k % 8 or self.how == "mixed, holds" and k % 8 or self.how == "mixed, cofactor only" and k % 8 == 0:
                continue
            s = (n + (0 if self.how == "small" else k * self.a)) % ORDER
            return big_r + (s + (ORDER if self.how == "large s" else 0)).to_bytes(32, "little")

    sign_der = sign


def case_curve(r):
    w = World(r, 1)
    how = r.choice(["small", "mixed, holds", "mixed, cofactor only", "large s", "R torsion", "plain"])
    key, a = OddKey(r, how), "actor-a"
    who = r.choice(["peer", "collector", "authority"])
    if who == "authority":
        _, subject, _ = w.ca[a]
        c = Cert(key, key, subject, w.name, a, "", "actor-a authority", 0, 10 ** 9, True)
        w.ca[a] = key, subject, c.make()
        good = Key()
        der = Cert(good, good, subject, w.name, a, "", "actor-a authority", 0, 10 ** 9, True).make()
        w.config["actors"][0]["authorities"] = [w.ca[a][2], der]  # the second issues the admin that approves
        odd = w.ca[a]
        w.ca[a] = good, subject, der
        w.members[a, "admin"] = w.issue(a, "admin", "admin-1")
        w.ca[a] = odd
        w.members[a, "collector"] = w.issue(a, "collector", "collector-1")
    elif who == "peer":
        w.signers[a], w.config["actors"][0]["peer"]["signing_key"] = Signer(a, key), key.public
    else:
        w.members[a, who] = w.issue(a, who, who + "-1", key)
    w.seal()
    text = json.dumps(w.genesis).encode()
    p, h = make_receipt(r, w, 20, w.members[a, "collector"], None, False, False, 0)
    p["finality"] = final_header(h, w.voters())
    return Case(f"curve/{who}/{how}", proof_file("receipt", [p], text), text)


def case_border(r):
    """Times before 1970, and names in refused statements."""
    w = World(r, 3)
    if r.random() < .5:
        w.created = -r.choice([0, 1, 10 ** 9 - 1, 10 ** 9, 10 ** 9 + 1])
        for (a, role), m in list(w.members.items()):
            begin = b"700101000000Z" if r.random() < .9 else b"700101000001Z"
            w.members[a, role] = w.issue(a, role, m.name, times=[tlv(0x17, begin), tlv(0x17, r.choice([begin, b"700101000005Z"]))])
        w.seal()
        text = json.dumps(w.genesis).encode()
        try:
            v.read_genesis(text)
        except v.Unusable:
            return Case("border/time/genesis", {"kind": "checkpoint", "version": 1, "network": w.network.hex(), "claim": {}, "proofs": []}, text)
        time = w.created + r.choice([0, -1, 1, 10 ** 9 - 1, 10 ** 9, 6 * 10 ** 9])
        p, h = make_receipt(r, w, 4, w.members["actor-a", "collector"], None, False, False, 0, {"time_nano": time})
        p["finality"] = final_header(h, w.voters())
        return Case("border/time", proof_file("receipt", [p], text), text)
    text = json.dumps(w.genesis).encode()
    sender = copy.copy(w.members["actor-a", "collector"])
    sender.member = {**sender.member, r.choice(["actor", "name"]): r.choice(["", "a/b", "x\ny", "\u202ex", "A", "actor-b/collector/x", "a" * 99])}
    p, h = make_receipt(r, w, 20, sender, None, True, r.random() < .5, 4)
    p["finality"] = final_header(h, w.voters())
    return Case("border/refused name", proof_file("receipt", [p], text), text)


# ---------------------------------------------------------------- compare

def main(kind, count, seed):
    cases = {k[5:]: f for k, f in globals().items() if k.startswith("case_")}
    kinds = list(cases) if kind == "all" else kind.split(",")
    out = f"{HERE}/diffs/{seed}"
    os.makedirs(out, exist_ok=True)
    verdicts, differ, lies = collections.Counter(), collections.Counter(), collections.Counter()
    kinds_of = collections.Counter()
    reasons, known = collections.Counter(), collections.Counter()
    for i in range(count):
        for k in kinds:
            r = random.Random(f"{k} {seed} {i}")
            case = cases[k](r)
            ours, why = v.check(case.file, case.genesis)
            with open(out + "/proof", "wb") as f, open(out + "/genesis", "wb") as g:
                f.write(case.file)
                g.write(case.genesis)
            p = subprocess.run([E2L, "verify", out + "/proof", "--genesis", out + "/genesis"], capture_output=True, text=True)
            theirs = p.returncode
            if theirs == 1 and "cannot be trusted" in p.stderr:  # difference 1
                known["a refused genesis: exit 1, not 2"] += 1
                theirs = 2
            verdicts[k, theirs] += 1
            kinds_of[case.what, theirs] += 1
            said = re.sub(r"[0-9a-f]{64}|\d+|/\S+", "#", p.stderr.split("\n")[0])[:150]
            reasons[why.split(" ")[1 if ":" in why else 0] if ours else "valid", theirs, said] += 1
            if ours != theirs or case.lie and theirs == 0:
                (differ if ours != theirs else lies)[f"{ours} {theirs} {case.what} | {why[:90]} | {said[:140]}"] += 1
                stem = f"{out}/{k}-{i}"
                open(stem + ".json", "wb").write(case.file)
                open(stem + ".genesis.json", "wb").write(case.genesis)
                open(stem + ".txt", "w").write(f"{case.what}\nverify.py {ours}: {why}\ne2l {theirs}: {p.stdout}{p.stderr}")
    print("verdicts of e2l:", dict(sorted(verdicts.items())))
    print("known differences:", dict(known))
    for title, some in (("DIFFER", differ), ("CALLED VALID, MADE TO BE FALSE", lies)):
        print(title, sum(some.values()))
        for what, n in some.most_common():
            print(f"  {n} {what}")
    with open(out + "/kinds.txt", "w") as f:
        for what, n in sorted(kinds_of.items()):
            print(n, *what, sep="\t", file=f)
    with open(out + "/reasons.txt", "w") as f:
        for what, n in sorted(reasons.items()):
            print(n, *what, sep="\t", file=f)


if __name__ == "__main__":
    main(sys.argv[1], int(sys.argv[2]), sys.argv[3])
