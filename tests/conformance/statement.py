"""Computes a statement with exact fractions from events alone, and compares it with what `e2l statement draft` says.

Usage: statement.py DIRECTORY, with statement.json, tariffs.json (the versions) and events.json. Events must be complete: nothing is inferred.
"""
import json
import sys
from datetime import datetime, timezone
from fractions import Fraction
from pathlib import Path

SECOND = 10**9
PARTS = {
    "second": SECOND,
    "hour": 3600 * SECOND,
    "cpu-second": SECOND * SECOND,
    "cpu-hour": 3600 * SECOND * SECOND,
    "gb-second": SECOND * 10**9,
    "gib-hour": 3600 * SECOND * 2**30,
    "start": 1,
    "container": 1,
}


def nano(text):
    """Nanoseconds of a moment as the statement writes it, or of a day."""
    day, _, time = text.partition("T")
    seconds = int(datetime.fromisoformat(day).replace(tzinfo=timezone.utc).timestamp())
    if time:
        clock, fraction = time.rstrip("Z").split(".")
        hours, minutes, rest = map(int, clock.split(":"))
        return (seconds + 3600 * hours + 60 * minutes + rest) * SECOND + int(fraction)
    return seconds * SECOND


def runs(events):
    """Start, end, pauses and limits of each run of a container."""
    found = []
    for event in sorted(events, key=lambda event: event["sequence"]):
        facts, action = event["facts"] or {}, event["action"]
        if action == "start":
            found.append({"from": facts["started_nano"], "to": None, "pauses": [], "limits": facts["resources"]})
        elif action == "pause":
            found[-1]["pauses"].append([int(event["time_nano"]), None])
        elif action == "unpause":
            found[-1]["pauses"][-1][1] = int(event["time_nano"])
        elif action == "die":
            found[-1]["to"] = facts["finished_nano"]
    return found


def common(first, second):
    """How long two times overlap."""
    return max(0, min(first[1], second[1]) - max(first[0], second[0]))


def quantity(rate, lives, scope):
    """What a line bills, in its units."""
    total = Fraction(0)
    for life in lives:
        for number, run in enumerate(life):
            if rate["per"] in ("start", "container"):
                counts = scope[0] <= run["from"] < scope[1] and (rate["per"] == "start" or number == 0)
                total += counts
                continue
            end = max(run["to"], run["from"] + rate.get("minimum_seconds", 0) * SECOND)
            ran = common((run["from"], end), scope)
            paused = sum(common(common_part, scope) for common_part in run["pauses"])
            time = ran - paused + paused * Fraction(rate.get("paused", "1"))
            share = {"c": run["limits"]["nano_cpus"], "g": run["limits"]["memory"]}.get(rate["per"][0], 1)
            total += time * share
    return total / PARTS[rate["per"]]


def rounded(amount, decimals, how):
    """Rounds as the tariff says."""
    scaled = abs(amount) * 10**decimals
    whole, rest = scaled.numerator // scaled.denominator, scaled - scaled.numerator // scaled.denominator
    half = Fraction(1, 2)
    up = {"down": False, "half-up": rest >= half, "half-even": rest > half or (rest == half and whole % 2 == 1)}[how]
    return Fraction(whole + up, 10**decimals) * (1 if amount >= 0 else -1)


def main(directory):
    """Prints what differs."""
    read = lambda name: json.loads((Path(directory) / name).read_text())
    statement, tariffs, events = read("statement.json")["statement"], read("tariffs.json"), read("events.json")
    containers = {}
    for event in events:
        if event["type"] == "container":
            containers.setdefault(event["actor_id"], []).append(event)
    lives = {}
    for name, told in containers.items():
        labels = told[0]["attributes"]
        if labels.get("com.docker.compose.project") == "shop":
            lives[name] = (labels.get("com.docker.compose.service"), runs(told))
    since, until = nano(statement["since"]), nano(statement["until"])
    starts = [nano(tariff["from"]) for tariff in tariffs] + [until]
    expected = []
    for tariff, first, last in zip(tariffs, starts, starts[1:]):
        scope = (max(since, first), min(until, last))
        for rate in tariff["lines"]:
            wanted = rate.get("of", "service=").removeprefix("service=")
            chosen = [life for service, life in lives.values() if wanted in ("", service)]
            exact = quantity(rate, chosen, scope) * Fraction(rate["price"])
            expected.append(rounded(exact, tariff.get("decimals", 2), tariff.get("rounding", "half-up")))
    found = [Fraction(line["amount"]) for line in statement["lines"]]
    wrong = [(number, str(a), str(b)) for number, (a, b) in enumerate(zip(expected, found), 1) if a != b]
    if len(expected) != len(found) or sum(expected) != Fraction(statement["total"]):
        wrong.append(("total", str(sum(expected)), statement["total"]))
    print(json.dumps({"lines": len(found), "total": statement["total"], "wrong": wrong}))
    return 1 if wrong else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1]))
