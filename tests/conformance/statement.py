"""Computes a statement with exact fractions from events alone, and compares it with what `e2l statement draft` says.

Usage: statement.py DIRECTORY, with statement.json, tariffs.json (the versions) and events.json. Events must be complete: nothing is inferred.
"""
import json
import sys
from datetime import datetime, timezone
from fractions import Fraction
from pathlib import Path
from zoneinfo import ZoneInfo

SECOND = 10**9
PARTS = {
    "second": SECOND,
    "hour": 3600 * SECOND,
    "cpu-second": SECOND * SECOND,
    "cpu-hour": 3600 * SECOND * SECOND,
    "gb-second": SECOND * 10**9,
    "gb-hour": 3600 * SECOND * 10**9,
    "gib-second": SECOND * 2**30,
    "gib-hour": 3600 * SECOND * 2**30,
    "start": 1,
    "container": 1,
}
DECIMALS = {"JPY": 0, "KWD": 3}


def nano(text, zone=timezone.utc):
    """Nanoseconds of a moment as the statement writes it, or of a day in a time zone."""
    day, _, time = text.partition("T")
    seconds = int(datetime.fromisoformat(day).replace(tzinfo=zone).timestamp())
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
            found.append({"from": facts["started_nano"], "to": None, "pauses": [], "limits": facts["resources"],
                          "recorded": int(event["block_time_nano"])})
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


def quantity(rate, lives, period, late):
    """What a line bills, in its units."""
    total = Fraction(0)
    for life in lives:
        for number, run in enumerate(life):
            scope = (max(period[0], run["recorded"] - late), period[1])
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


def months(zone, scope):
    """Start and end of each month that overlaps a time."""
    local = datetime.fromtimestamp(scope[0] // SECOND, zone)
    number = local.year * 12 + local.month - 1
    start = lambda number: nano(f"{number // 12}-{number % 12 + 1:02}-01", zone)
    while start(number) < scope[1]:
        yield start(number), start(number + 1)
        number += 1


def graduated(rate, used):
    """The price of so many units of one month."""
    prices = [(Fraction(rate.get("free", 0)), rate["price"])] + [(Fraction(tier["above"]), tier["price"]) for tier in rate["tiers"]]
    ends = [above for above, _ in prices[1:]] + [used]
    return sum(max(0, min(used, end) - above) * Fraction(price) for (above, price), end in zip(prices, ends))


def cost(rate, lives, scope, tariff, began):
    """What a line costs within a time, exactly."""
    total, late = Fraction(0), tariff["late_days"] * 86400 * SECOND
    for month in months(ZoneInfo(tariff["time_zone"]), scope):
        if rate["per"] == "month":
            total += Fraction(common(month, scope), month[1] - month[0]) * Fraction(rate["price"])
            continue
        before, after = (quantity(rate, lives, (max(month[0], began), end), late) for end in (max(month[0], scope[0]), min(month[1], scope[1])))
        total += graduated(rate, after) - graduated(rate, before)
    return total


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
    starts = [nano(tariff["from"], ZoneInfo(tariff["time_zone"])) for tariff in tariffs] + [until]
    expected, decimals = [], DECIMALS.get(statement["currency"], 2)
    for tariff, first, last in zip(tariffs, starts, starts[1:]):
        scope = (max(since, first), min(until, last))
        for rate in tariff["lines"]:
            wanted = rate.get("of", "service=").removeprefix("service=")
            chosen = [life for service, life in lives.values() if wanted in ("", service)]
            expected.append(rounded(cost(rate, chosen, scope, tariff, starts[0]), decimals, tariff["rounding"]))
    found = [Fraction(line["amount"]) for line in statement["lines"]]
    wrong = [(number, str(a), str(b)) for number, (a, b) in enumerate(zip(expected, found), 1) if a != b]
    net = sum(expected)
    total = net + sum(rounded(net * Fraction(tax["percent"]) / 100, decimals, "half-up") for tax in tariffs[-1]["taxes"])
    if len(expected) != len(found) or total != Fraction(statement["total"]):
        wrong.append(("total", str(total), statement["total"]))
    print(json.dumps({"lines": len(found), "total": statement["total"], "wrong": wrong}))
    return 1 if wrong else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1]))
