"""A provider alone, with a second host.

provider.py E2L DIRECTORY         it loses its disk, and is restored as deploy/provider/README.md says
provider.py E2L DIRECTORY KEPT    its files are copied to KEPT, as those of a release
"""

import contextlib
import datetime
import hashlib
import json
import os
import re
import shutil
import socket
import subprocess
import sys
import time
from pathlib import Path

from authority import Authority

E2L, WORK = (Path(path) for path in sys.argv[1:3])
HOME, HOST, BACKUPS = WORK / "e2l", WORK / "host", WORK / "elsewhere"
REPOSITORY = Path(__file__).parents[2]
TODAY = datetime.datetime.now(datetime.UTC).date()
ENVIRONMENT = os.environ | {"E2L_PROFILE": str(HOME / "portal/profile.toml"), "XDG_CACHE_HOME": str(WORK / "cache"), "E2L_TIMEOUT": "60s"}


def day(ago):
    return str(TODAY - datetime.timedelta(ago))


def e2l(*arguments, code=0, environment=ENVIRONMENT):
    done = subprocess.run([E2L, *arguments], capture_output=True, text=True, check=False, cwd=WORK, env=environment)
    assert done.returncode == code, (arguments, done.stdout, done.stderr)
    return " ".join((done.stdout + done.stderr).split())


def as_stranger(*arguments, code=0):
    return e2l(*arguments, code=code, environment={"HOME": str(WORK / "stranger")})


def free_address():
    with socket.create_server(("127.0.0.1", 0)) as probe:
        return f"127.0.0.1:{probe.getsockname()[1]}"


@contextlib.contextmanager
def daemon(directory, program, *arguments):
    command = [E2L.with_name(program), *arguments, "--exit-with-parent"]
    with subprocess.Popen(command, cwd=HOME / directory, env=ENVIRONMENT, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
        try:
            assert process.stdout.readline().startswith(b"ready")
            yield
        finally:
            process.kill()


def record(*days_ago):
    """The other host's collector records a run of one hour on each of these days, and sends what the ledger lacks."""
    with (HOST / "events.jsonl").open("a") as file:
        for ago in days_ago:
            noon = int(datetime.datetime.fromisoformat(f"{day(ago)}T12:00Z").timestamp())
            attributes = {"name": f"job-{ago}", "image": "alpine", "com.docker.compose.project": "shop"}
            actor = {"ID": hashlib.sha256(bytes([ago])).hexdigest(), "Attributes": attributes}
            for action, seconds in [("create", -1), ("start", 0), ("die", 3600), ("destroy", 3601)]:
                print(json.dumps({"Type": "container", "Action": action, "Actor": actor, "timeNano": (noon + seconds) * 10**9}), file=file)
    subprocess.run([E2L.with_name("e2l-collector"), "--source", "replay:events.jsonl", "--exit-when-done"], cwd=HOST, check=True, timeout=120)


def issue(until_ago):
    e2l("statement", "issue", "--all", "--until", day(until_ago), "--out", "bills", "--format", "pdf,html")


def wait_for_backup(height):
    deadline = time.monotonic() + 90
    while not any(int(path.name.rsplit("-", 1)[1]) >= height for path in (HOME / "portal/backups").glob("2*")):
        assert time.monotonic() < deadline, "no backup has the bill"
        time.sleep(0.1)


def found(address, url):
    """Returns the options with which a customer checks a bill."""
    authority = Authority(WORK / "authority")
    said = as_stranger("portal", "init", "--dir", HOME, "--name", "Example Hosting", "--url", url, "--address", address, "--stamp-authorities", authority.serve())
    return ["--fingerprint", re.search("[0-9a-f]{64}", said)[0], "--trust", authority.root]


def archive_keys():
    command = re.search(r"sudo (tar -czf .*?)\)\n```", (REPOSITORY / "deploy/provider/README.md").read_text(), re.DOTALL)[1]
    subprocess.run(["bash", "-c", command.replace("/var/lib/e2l", str(HOME))], cwd=WORK, check=True)


def issue_the_first_bill():
    plan = (REPOSITORY / "docs/tutorials/tariffs/basic.toml").read_text()
    lines = '[[lines]]\nname = "Run time"\nper = "hour"\nprice = "10.00"\n\n'
    plan = plan[: plan.index("[[lines]]")] + lines + plan[plan.index("[invoice]") :]
    (WORK / "plan.toml").write_text(re.sub('from = .*\ntime_zone = .*', f'from = "{day(6)}"', plan))
    e2l("tariff", "publish", "plan.toml")
    e2l("statement", "numbers", "R-####", "--first", "42")
    e2l("customer", "add", "c1", "--plan", "basic", "--project", "shop", "--from", day(6), "--name", "Example Shop GmbH", "--address", "Hof 1",
        "--postcode", "10115", "--city", "Berlin", "--country", "DE")
    HOST.mkdir()
    with (HOST / "token").open("x") as token:
        os.fchmod(token.fileno(), 0o600)
        subprocess.run([E2L, "--network", HOME / "keys/network", "network", "token", "create"], stdout=token, check=True)
    (HOST / "collector.toml").write_text('name = "web-2"\n')
    record(5)
    with daemon("portal", "e2l", "portal"):
        wait_for_backup(0)
        e2l("peer", "backup", "older")
        issue(4)
        wait_for_backup(int(re.search(r'"final_height": (\d+)', e2l("status", "peer", "-o", "json"))[1]))


def restore():
    command = ["portal", "restore", "--dir", HOME]
    assert "has no keys" in as_stranger(*command, code=2)
    HOME.mkdir()
    subprocess.run(["tar", "-xzf", WORK / "keys.tar.gz", "-C", HOME], check=True)
    assert "has no backup" in as_stranger(*command, code=2)

    # A damaged backup must not begin an empty ledger, whose numbers would repeat.
    newest = max(BACKUPS.glob("2*"))
    shutil.copytree(newest, WORK / "damaged", dirs_exist_ok=True)
    (WORK / "damaged/data/ledger/CURRENT").unlink()
    assert "damaged or empty" in as_stranger(*command, WORK / "damaged", code=1)

    assert re.search(r"compare its fingerprint with yours [0-9a-f]{64} valid up to", as_stranger("peer", "audit", "--data-dir", newest / "data", "--replay"))
    shutil.copytree(BACKUPS, HOME / "portal/backups", dirs_exist_ok=True)
    assert "restore the newer one" in as_stranger(*command, WORK / "older", code=1)
    assert newest.name in as_stranger(*command)
    # As after an interruption at the very end.
    (HOME / "peer/restoring").touch()
    assert "has a ledger or a signing key already" in as_stranger(*command, code=1)
    assert not (HOME / "peer/restoring").exists()


def lose_the_disk():
    check = found(free_address(), f"http://{free_address()}")
    with daemon("peer", "e2l-peer"):
        issue_the_first_bill()
        shutil.copytree(HOME / "portal/backups", BACKUPS)
        # No backup has these.
        record(3)
        e2l("customer", "add", "c2", "--plan", "basic", "--from", day(0))
        assert "c2" in e2l("customer", "list") and "job-3" in e2l("usage", "--since", day(6), "--by", "container")
    archive_keys()
    shutil.rmtree(HOME)
    (WORK / "bills").rename(WORK / "received")

    restore()
    with daemon("peer", "e2l-peer"):
        record(1)
    # The disk is lost again before the next backup. The other host has followed the first resume, and must follow the second.
    shutil.rmtree(HOME)
    restore()
    with daemon("peer", "e2l-peer"), daemon("portal", "e2l", "portal"):
        record()
        assert "c2" not in e2l("customer", "list") and "job-1" in e2l("usage", "--since", day(6), "--by", "container")
        issue(4)
        issue(2)
        assert e2l("status").startswith("OK: 1 peer and 1 collector")
    journal = (WORK / "bills/journal.csv").read_text()
    assert re.findall(r"R-\d+", journal) == ["R-0042", "R-0043"] and journal.count(",11.90") == 2, journal
    assert "Example Shop GmbH" in (WORK / "bills/c1-1.html").read_text()
    assert "it continues provider/c1/1" in as_stranger("verify", "bills/c1-2.pdf", "--previous", "received/c1-1.pdf", *check)


def keep_files(kept):
    """Writes what tests/releases/README.md lists under `provider/`. No other test uses these addresses."""
    found("127.0.1.13:7051", "http://127.0.1.13:7800")
    with daemon("peer", "e2l-peer"):
        issue_the_first_bill()
        record(3)
        e2l("customer", "reading", "add", "volume", "12GB", "--project", "shop", "--at", "3d")
        e2l("statement", "credit", "provider/c1/1", "1.00", "Outage")
        e2l("statement", "issue", "--all", "--until", day(2), "--out", kept / "bills", "--format", "pdf,html,json,xml")
        e2l("statement", "dispute", "provider/c1/2", "--line", "1", "--reason", "It ran for too long")
        for table, form in [("usage", "parquet"), ("runs", "jsonl"), ("events", "csv"), ("readings", "csv")]:
            e2l("export", table, "--format", form, "--proofs", "--since", day(5), "--until", day(2), "--out", kept / "export")
        (kept / "proofs").mkdir()
        e2l("history", "job-5", "--out", kept / "proofs/history.json")
        e2l("peer", "audit", "--checkpoint", kept / "proofs/checkpoint.json")
        (kept / "link").write_text(re.search("/#([0-9a-f]+)", e2l("customer", "link", "c1"))[1])
        (kept / "api-key").write_bytes(subprocess.check_output([E2L, "portal", "key", "create", "panel"], env=ENVIRONMENT).strip())
        e2l("peer", "backup", kept / "backup")
    archive_keys()
    shutil.unpack_archive(WORK / "keys.tar.gz", kept / "e2l")
    shutil.copy(WORK / "authority/root.pem", kept)
    shutil.copy(kept / "backup/genesis.json", kept)
    for needless in [*kept.rglob("ca.key"), *kept.rglob("OPTIONS*"), *kept.rglob("LOG")]:
        needless.unlink()
    (kept / "written").write_text(f"{int(time.time())}\n")


if sys.argv[3:]:
    keep_files(Path(sys.argv[3]))
else:
    lose_the_disk()
