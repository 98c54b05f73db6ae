#!/usr/bin/env python3
"""Hands in the size of each of a Docker engine's volumes, as the reading `volume` of its owner.

    docker-volumes.py [COMMAND...]    COMMAND runs e2l, and is `e2l` by default

It follows DOCKER_HOST (unix:// or tcp://), DOCKER_TLS_VERIFY and DOCKER_CERT_PATH. It remembers the volumes in
XDG_STATE_HOME/e2l, so that one that has vanished gets the size 0.
"""

import csv
import hashlib
import http.client
import io
import json
import os
import socket
import ssl
import subprocess
import sys
from pathlib import Path
from typing import Any

ADDRESS = os.environ.get("DOCKER_HOST") or "unix:///var/run/docker.sock"
# The engine walks through all files of all volumes.
TIMEOUT_SECONDS = 1800
# The labels that name an owner, in their order of precedence.
OWNER_LABELS = {
    "e2l.owner": "label:e2l.owner=",
    "com.docker.stack.namespace": "project=",
    "com.docker.compose.project": "project=",
}


def connect() -> http.client.HTTPConnection:
    scheme, _, place = ADDRESS.partition("://")
    if scheme == "unix":
        connection = http.client.HTTPConnection("docker")
        connection.sock = socket.socket(socket.AF_UNIX)
        connection.sock.settimeout(TIMEOUT_SECONDS)
        connection.sock.connect(place)
        return connection
    if scheme != "tcp":
        sys.exit(f"error: DOCKER_HOST is {ADDRESS}: name a unix:// or tcp:// address")
    if not os.environ.get("DOCKER_TLS_VERIFY"):
        return http.client.HTTPConnection(place, timeout=TIMEOUT_SECONDS)
    keys = Path(os.environ.get("DOCKER_CERT_PATH") or Path.home() / ".docker")
    context = ssl.create_default_context(cafile=keys / "ca.pem")
    context.load_cert_chain(keys / "cert.pem", keys / "key.pem")
    return http.client.HTTPSConnection(place, timeout=TIMEOUT_SECONDS, context=context)


def get(path: str) -> Any:
    try:
        connection = connect()
        connection.request("GET", path)
        response = connection.getresponse()
        if response.status != 200:
            raise OSError(f"status {response.status}: {response.read(500)!r}")
        return json.load(response)
    except (OSError, ValueError, http.client.HTTPException) as error:
        sys.exit(f"error: cannot read {path} from {ADDRESS}: {error}; check DOCKER_HOST, and that you may use it")


def digest(*parts: str) -> str:
    return hashlib.sha256(json.dumps(parts).encode()).hexdigest()[:8]


def read_sizes(host: str) -> dict[tuple[str, str], int]:
    """Returns the bytes of each owner's volumes, or -1 where the engine does not know them."""
    sizes = {}
    for volume in get("/system/df?type=volume").get("Volumes") or []:
        name, labels = volume["Name"], volume.get("Labels") or {}
        owner = next((prefix + labels[key] for key, prefix in OWNER_LABELS.items() if labels.get(key)), None)
        if owner is None:
            continue
        # One bad row would stop all readings, so no customer's label or name may make one.
        if not owner.isprintable() or owner != owner.strip() or len(owner.encode()) > 256:
            print(f"warning: {name!r} is left out: its label is no owner", file=sys.stderr)
            continue
        if len(name) > 128 or not (name.isascii() and name.isprintable()):
            name = f"{ascii(name)[1:-1][:119]}-{digest(name)}"
        size = sizes[owner, f"{name}@{host}"] = (volume.get("UsageData") or {}).get("Size", -1)
        if size < 0:
            print(f"warning: {name!r} is left out: the engine does not know its size", file=sys.stderr)
    return sizes


def remember(state: Path, volumes: set[tuple[str, str]]) -> None:
    state.parent.mkdir(parents=True, exist_ok=True)
    new = state.with_suffix(f".{os.getpid()}")
    new.write_text(json.dumps(sorted(volumes)))
    new.replace(state)


def main() -> int:
    engine = get("/info")
    # Two hosts can have one name, and cloned ones also one id.
    sizes = read_sizes(f"{engine['Name']}-{digest(engine['ID'], engine['DockerRootDir'])}")
    home = Path(os.environ.get("XDG_STATE_HOME") or Path.home() / ".local/state")
    state = home / "e2l" / f"volumes-{digest(ADDRESS, engine['ID'])}.json"
    try:
        known = {(owner, resource) for owner, resource in json.loads(state.read_text())}
    except FileNotFoundError:
        known = set()
    except (ValueError, TypeError):
        sys.exit(f"error: {state} is damaged: delete it")
    rows = io.StringIO()
    writer = csv.writer(rows)
    writer.writerow(["project", "resource", "name", "value"])
    readings = dict.fromkeys(known, 0) | sizes
    writer.writerows([*volume, "volume", f"{size}B"] for volume, size in readings.items() if size >= 0)
    # An import that fails may have recorded some rows.
    remember(state, set(readings))
    command = [*(sys.argv[1:] or ["e2l"]), "customer", "reading", "import", "-"]
    status = subprocess.run(command, input=rows.getvalue().encode(), check=False).returncode
    if status == 0:
        remember(state, set(sizes))
    return status


if __name__ == "__main__":
    try:
        sys.exit(main())
    except OSError as failure:
        sys.exit(f"error: {failure}")
