"""Computes a statement with exact fractions from events alone, and compares it with what `e2l statement draft` says.

Usage: statement.py DIRECTORY, with statement.json, tariffs.json (the versions) and events.json. Events must be complete and of one host:
nothing is inferred. The lines of a version have different names.
"""
import json
import sys
from collections import defaultdict
from datetime import datetime, timezone
from fractions import Fraction
from itertools import pairwise
from pathlib import Path
from zoneinfo import ZoneInfo

SECOND = 10**9
EVER = 2**63
# What each unit counts, how much of that is one CPU, GB or GiB, and the unit's time.
UNITS = {
    "second": ("time", 1, SECOND),
    "hour": ("time", 1, 3600 * SECOND),
    "cpu-second": ("nano_cpus", 10**9, SECOND),
    "cpu-hour": ("nano_cpus", 10**9, 3600 * SECOND),
    "gb-second": ("memory", 10**9, SECOND),
    "gb-hour": ("memory", 10**9, 3600 * SECOND),
    "gib-second": ("memory", 2**30, SECOND),
    "gib-hour": ("memory", 2**30, 3600 * SECOND),
    "start": ("start", 1, 1),
    "container": ("container", 1, 1),
    "month": ("month", 1, 1),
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


def is_selected(selector, events, moment):
    """Whether a selector selects a container at a moment."""
    key, value = selector.split("=")
    if key != "container":
        return events[0]["attributes"].get(f"com.docker.compose.{key}") == value
    renames = [event for event in events if event["action"] == "rename" and int(event["time_nano"]) <= moment]
    return (events[:1] + renames)[-1]["attributes"]["name"] == value


def is_billed(tariff, rate, events, moment):
    """Whether a line of a version bills a container at a moment."""
    of_customer = any(is_selected(selector, events, moment) for selector in tariff["containers"])
    return of_customer and is_selected(rate["of"], events, moment)


def size(world, meter, moment):
    """The host's CPUs, in billionths, or its memory."""
    reports = world["hosts"]
    host = (reports[:1] + [one for one in reports if int(one["time_nano"]) <= moment])[-1]["attributes"]
    return int(host["cpus"]) * 10**9 if meter == "nano_cpus" else int(host["memory"])


def amount(rate, run, world, moment):
    """What a run counts at a moment, if its host has room for it."""
    meter, one, _ = UNITS[rate["per"]]
    factor = Fraction(rate["paused"]) if any(first <= moment < last for first, last in run["pauses"]) else 1
    if meter == "time":
        return factor
    default = rate.get("default_limit", "host")
    limit = run["limits"].get(meter) or (EVER if default == "host" else Fraction(default) * one)
    return factor * min(limit, size(world, meter, moment))


def end(rate, run):
    """Up to when a line bills a run."""
    return max(run["to"], run["from"] + rate["minimum_seconds"] * SECOND)


def quantity(tariff, rate, world, period):
    """What a line bills within a period, in nanoseconds times its meter, or as a count."""
    meter, late = UNITS[rate["per"]][0], tariff["late_days"] * 86400 * SECOND
    sharing = [rate] + [other for other in tariff["lines"] if UNITS[other["per"]][0] == meter]
    count, changes = 0, defaultdict(lambda: [0, 0])
    for events, life in world["containers"]:
        for number, run in enumerate(life):
            first = max(period[0], run["recorded"] - late)
            if first <= run["from"] < period[1] and is_billed(tariff, rate, events, run["from"]):
                count += meter == "start" or number == 0
            first = max(first, run["from"])
            last = min(period[1], max(end(line, run) for line in sharing))
            if meter in ("start", "container") or first >= last:
                continue
            cuts = {int(event["time_nano"]) for event in events + world["hosts"]} | {end(line, run) for line in sharing}
            for since, until in pairwise(sorted({first, last} | {cut for cut in cuts if first < cut < last})):
                for place, rates in enumerate([[rate], sharing]):
                    line = next((one for one in rates if is_billed(tariff, one, events, since)), None)
                    if line and since < end(line, run):
                        changes[since][place] += amount(line, run, world, since)
                        changes[until][place] -= amount(line, run, world, since)
    if meter in ("start", "container"):
        return count
    total = own = shared = 0
    for since, until in pairwise(sorted(changes)):
        own, shared = own + changes[since][0], shared + changes[since][1]
        room = EVER if meter == "time" else size(world, meter, since)
        total += (own * room // shared if shared > room else own) * (until - since)
    return total


def months(zone, scope):
    """Start and end of each month that overlaps a time."""
    local = datetime.fromtimestamp(scope[0] // SECOND, zone)
    number = local.year * 12 + local.month - 1
    start = lambda number: nano(f"{number // 12}-{number % 12 + 1:02}-01", zone)
    while start(number) < scope[1]:
        yield start(number), start(number + 1)
        number += 1


def prices(rate):
    """A line's tiers: the units above which each begins, and its price."""
    tiers = [{"above": rate.get("free", 0), "price": rate["price"]}, *rate.get("tiers", [])]
    return [(Fraction(tier["above"]), Fraction(tier["price"])) for tier in tiers]


def graduated(rate, units):
    """The price of so many units of one month."""
    ends = [above for above, _ in prices(rate)[1:]] + [units]
    return sum(max(0, min(units, end) - above) * price for (above, price), end in zip(prices(rate), ends, strict=True))


def continued(tariff, earlier):
    """The lines of an earlier version that a version's lines continue, by their names."""
    found, left = {}, list(earlier["lines"])
    for key in (lambda line: line["name"], lambda line: (line.get("of"), line["per"], prices(line))):
        for rate in tariff["lines"]:
            same = [line for line in left if UNITS[line["per"]][0] == UNITS[rate["per"]][0] and key(line) == key(rate)]
            if same and rate["name"] not in found:
                found[rate["name"]] = same[0]
                left.remove(same[0])
    return found


def used(tariff, rate, versions, world, period):
    """What the tariff has billed for a line within a period, in the line's units."""
    _, one, time = UNITS[rate["per"]]
    total = 0
    for earlier, (first, last) in versions:
        part, line = (max(first, period[0]), min(last, period[1])), continued(tariff, earlier).get(rate["name"])
        if line and part[0] < part[1]:
            total += quantity(earlier, line, world, part)
    return Fraction(total, one * time)


def cost(tariff, rate, versions, world, scope):
    """What a line costs within a time, exactly."""
    total = Fraction(0)
    for month in months(ZoneInfo(tariff["time_zone"]), scope):
        if rate["per"] == "month":
            total += Fraction(common(month, scope), month[1] - month[0]) * Fraction(rate["price"])
            continue
        before, after = (used(tariff, rate, versions, world, (month[0], end)) for end in (scope[0], min(month[1], scope[1])))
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
    world = {
        "containers": [(told, runs(told)) for told in containers.values()],
        "hosts": [event for event in events if event["action"] == "engine"],
    }
    since, until = nano(statement["since"]), nano(statement["until"])
    starts = [nano(tariff["from"], ZoneInfo(tariff["time_zone"])) for tariff in tariffs] + [until]
    versions = list(zip(tariffs, pairwise(starts), strict=True))
    expected, taxed, running, decimals = [], defaultdict(int), {}, DECIMALS.get(statement["currency"], 2)
    for previous, (tariff, (first, last)) in zip([{"lines": []}, *tariffs], versions, strict=False):
        earlier, running, how = running, {}, tariff["rounding"]
        for rate in tariff["lines"]:
            line = continued(tariff, previous).get(rate["name"])
            has_one_price = line and (line["per"], prices(line), previous["rounding"]) == (rate["per"], prices(rate), how)
            before = earlier[line["name"]] if has_one_price else 0
            running[rate["name"]] = before + cost(tariff, rate, versions, world, (max(since, first), last))
            expected.append(rounded(running[rate["name"]], decimals, how) - rounded(Fraction(before), decimals, how))
            for tax in tariff["taxes"]:
                taxed[tax["name"], Fraction(tax["percent"])] += expected[-1]
    found = [Fraction(line["amount"]) for line in statement["lines"]]
    wrong = [(number, str(a), str(b)) for number, (a, b) in enumerate(zip(expected, found), 1) if a != b]
    taxes = (rounded(base * percent / 100, decimals, "half-up") for (_, percent), base in taxed.items())
    total = sum(expected) + sum(taxes)
    if len(expected) != len(found) or total != Fraction(statement["total"]):
        wrong.append(("total", str(total), statement["total"]))
    print(json.dumps({"lines": len(found), "total": statement["total"], "wrong": wrong}))
    return 1 if wrong else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1]))
