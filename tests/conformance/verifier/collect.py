#!/usr/bin/env python3
"""collect.py TAG COUNT: writes honest proofs of the running network to honest/: COUNT receipts and those of all changes, a
history of every container, recordings of ids that nobody knows, and a checkpoint. Then checks that both verifiers call all valid."""
import glob
import json
import os
import random
import re
import subprocess
import sys

import verify

HERE = os.environ.get("WORK", os.path.dirname(os.path.abspath(__file__)))
os.chdir(HERE)


def e2l(*arguments):
    return subprocess.run(["bin/e2l", *arguments], capture_output=True, text=True)


def main(tag, count):
    r = random.Random(tag)
    os.makedirs("honest", exist_ok=True)
    net = "--network", "net"
    events = [json.loads(line) for line in e2l("events", "-o", "jsonl", *net).stdout.splitlines()]
    ids = [e["tx_id"] for e in events]
    changes = re.findall(r"transaction ([0-9a-f]{64})", open("gov.log").read())
    for tx in r.sample(ids, min(count, len(ids))) + changes:
        e2l("history", "--transaction", tx, "--out", f"honest/r-{tx[:16]}.json", "--actor", r.choice(["provider", "developer", "user"]), *net)
    known = sorted({e["actor_id"] for e in events}) + ["provider/collector/collector-1"]
    unknown = [r.randbytes(32).hex(), "abcdefghijklmnopqrstuvwxy", "moby/x"]
    for i in known + unknown:
        e2l("history", i, "--out", f"honest/h-{tag}-{i[:14].replace('/', '_')}.json", *net)
    e2l("peer", "audit", "--checkpoint", f"honest/c-{tag}.json", *net)
    with open("net/genesis.json", "rb") as f:
        genesis = f.read()
    files = sorted(glob.glob("honest/*.json"))
    for file in files:
        with open(file, "rb") as f:
            ours, why = verify.check(f.read(), genesis)
        theirs = e2l("verify", file, "--genesis", "net/genesis.json").returncode
        if ours or theirs:
            print(file, ours, theirs, why)
    print(len(files), "honest proofs")


if __name__ == "__main__":
    main(sys.argv[1], int(sys.argv[2]))
