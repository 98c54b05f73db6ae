"""Lists what a release is made of: scripts/components.py PEER_DIRECTORY OUT

Writes the contracts of that peer's genesis with their digests into OUT/contracts, and OUT/sbom.cdx.json (CycloneDX 1.5). The SBOM has
each crate that the programs, the browsers' verifiers or the contracts link. RocksDB, jemalloc, LZ4 and Zstandard are inside their
`-sys` crates, whose versions name theirs.
"""
import json
import pathlib
import shutil
import subprocess
import sys

WASM = ["--target", "wasm32-unknown-unknown", "--manifest-path"]
ROOTS = [
    ["-p", "e2l-cli", "-p", "e2l-peer", "-p", "e2l-collector"],
    [*WASM, "cli/console/verifier/Cargo.toml", "--workspace"],
    [*WASM, "chaincode/eventdb/Cargo.toml"],
    [*WASM, "chaincode/billing/Cargo.toml"],
]


def crates():
    """Name, version and licence of each."""
    found = set()
    for root in ROOTS:
        command = ["cargo", "tree", "--locked", "--quiet", "--edges", "normal,no-proc-macro", "--prefix", "none", "--format", "{p}|{l}|", *root]
        for line in filter(None, subprocess.check_output(command, text=True).splitlines()):
            package, licence, _ = line.split("|")
            name, version = package.split()[:2]
            found.add((name, version.removeprefix("v"), licence.replace(" / ", "/").replace("/", " OR ")))
    return sorted(found)


def main(peer, out):
    (out / "contracts").mkdir()
    digests = ""
    for contract in json.loads((peer / "genesis.json").read_text())["genesis"]["config"]["chaincodes"]:
        shutil.copy(peer / "chaincode" / f"{contract['digest']}.wasm", out / "contracts" / f"{contract['name']}.wasm")
        digests += f"{contract['digest']}  {contract['name']}.wasm\n"
    (out / "contracts" / "DIGESTS").write_text(digests)
    components = [
        {"type": "library", "name": name, "version": version, "purl": f"pkg:cargo/{name}@{version}"}
        | ({"licenses": [{"expression": licence}]} if licence else {})
        for name, version, licence in crates()
    ]
    version = next(component["version"] for component in components if component["name"] == "e2l-cli")
    product = {"type": "application", "name": "event2ledger", "version": version}
    sbom = {"bomFormat": "CycloneDX", "specVersion": "1.5", "version": 1, "metadata": {"component": product}, "components": components}
    (out / "sbom.cdx.json").write_text(json.dumps(sbom, indent=1) + "\n")


main(*map(pathlib.Path, sys.argv[1:]))
