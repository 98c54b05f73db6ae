#!/usr/bin/env python3
"""verify.py FILE --genesis genesis.json: checks a proof file of event2ledger.

Written from docs/spec/*.md alone. Needs PyPI's `blake3` and `cryptography`.
Exit codes: 0 valid, 1 false, 2 nothing can be said, 3 undecided.
"""
import calendar
import copy
import functools
import ipaddress
import json
import re
import sys
from datetime import date

from blake3 import blake3
from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec, ed25519
from cryptography.hazmat.primitives.asymmetric.utils import decode_dss_signature, encode_dss_signature


class Fail(Exception):
    """A check that failed: its name is that of the table in proofs.md."""

    def __init__(self, kind, why=""):
        super().__init__(f"{kind}: {why}")
        self.kind = kind

    @property
    def undecided(self):
        return self.kind in ("Configuration", "TooFewEndorsements")


class Unusable(Exception):
    """Exit code 2: the file or the genesis cannot be used."""


def need(condition, kind, why=""):
    if not condition:
        raise Fail(kind, why)


# ---------------------------------------------------------------- encoding

class Reader:
    def __init__(self, data):
        self.data, self.at = data, 0

    def take(self, n):
        if n > len(self.data) - self.at:
            raise Fail("Encoding", "bytes are missing")
        self.at += n
        return self.data[self.at - n:self.at]

    def int(self, n, signed=False):
        return int.from_bytes(self.take(n), "little", signed=signed)


class Int:
    def __init__(self, n, signed=False):
        self.n, self.signed = n, signed

    def read(self, r):
        return r.int(self.n, self.signed)

    def write(self, v):
        return v.to_bytes(self.n, "little", signed=self.signed)


class Fixed:
    def __init__(self, n):
        self.n = n

    def read(self, r):
        return r.take(self.n)

    def write(self, v):
        assert len(v) == self.n
        return v


class Bytes:
    def read(self, r):
        return r.take(r.int(4))

    def write(self, v):
        return len(v).to_bytes(4, "little") + v


class Str:
    def read(self, r):
        try:
            return r.take(r.int(4)).decode()
        except UnicodeDecodeError:
            raise Fail("Encoding", "text is not UTF-8") from None

    def write(self, v):
        v = v.encode()
        return len(v).to_bytes(4, "little") + v


class Bool:
    def read(self, r):
        v = r.int(1)
        need(v < 2, "Encoding", "a bool above 1")
        return v == 1

    def write(self, v):
        return bytes([v])


class List:
    def __init__(self, of):
        self.of = of

    def read(self, r):
        return [self.of.read(r) for _ in range(r.int(4))]

    def write(self, v):
        return len(v).to_bytes(4, "little") + b"".join(map(self.of.write, v))


def order(key):
    return key.encode() if isinstance(key, str) else key


class Set(List):
    def read(self, r):
        v = super().read(r)
        need(all(order(a) < order(b) for a, b in zip(v, v[1:])), "Encoding", "a set is not ascending")
        return v


class Map:
    def __init__(self, key, value):
        self.pairs = List(Struct(("k", key), ("v", value)))

    def read(self, r):
        v = self.pairs.read(r)
        need(all(order(a["k"]) < order(b["k"]) for a, b in zip(v, v[1:])), "Encoding", "a map is not ascending")
        return {p["k"]: p["v"] for p in v}

    def write(self, v):
        return self.pairs.write([{"k": k, "v": v[k]} for k in v])


class Opt:
    def __init__(self, of):
        self.of = of

    def read(self, r):
        tag = r.int(1)
        need(tag < 2, "Encoding", "an option's tag above 1")
        return self.of.read(r) if tag else None

    def write(self, v):
        return b"\0" if v is None else b"\1" + self.of.write(v)


class Struct:
    def __init__(self, *fields):
        self.fields = fields

    def read(self, r):
        return {name: kind.read(r) for name, kind in self.fields}

    def write(self, v):
        return b"".join(kind.write(v[name]) for name, kind in self.fields)


class Enum:
    """A value is (tag, contents); contents of a variant without fields are {}."""

    def __init__(self, *variants):
        self.variants = variants

    def read(self, r):
        tag = r.int(1)
        need(tag < len(self.variants), "Encoding", "an unknown tag")
        return tag, self.variants[tag].read(r)

    def write(self, v):
        return bytes([v[0]]) + self.variants[v[0]].write(v[1])


def decode(kind, data):
    need(data[:1] == b"\1", "Encoding", "another version")
    r = Reader(data)
    r.at = 1
    v = kind.read(r)
    need(r.at == len(data), "Encoding", "bytes are left over")
    return v


def encode(kind, v):
    return b"\1" + kind.write(v)


U32, U64, I64 = Int(4), Int(8), Int(8, True)
BYTES, STR, BOOL, DIGEST = Bytes(), Str(), Bool(), Fixed(32)
NONE = Struct()
ROLES = ["peer", "collector", "admin", "client", "auditor", "finance"]
CODES = {0: "VALID", 2: "BAD_PAYLOAD", 4: "BAD_CREATOR_SIGNATURE", 9: "DUPLICATE_TXID", 17: "EXPIRED_CHAINCODE",
         100: "EXPIRED", 101: "CONTRACT_REJECTED", 102: "TRAPPED", 103: "OUT_OF_FUEL", 104: "OUT_OF_MEMORY",
         105: "STACK_OVERFLOW", 106: "OUTPUT_TOO_LARGE", 107: "WRITE_LIMIT", 108: "ILLEGAL_ACCESS", 109: "WITNESS",
         110: "CREATOR_REVOKED", 111: "ROLE_NOT_ALLOWED", 112: "SEQUENCE_GAP", 113: "WRONG_NETWORK",
         114: "OTHER_COMPONENT", 115: "OTHER_EXECUTABLE", 116: "OVER_QUOTA", 120: "NOT_A_COMPONENT", 121: "FOREIGN_IMPORT",
         122: "COMPONENT_LIMIT", 123: "NOT_A_CONTRACT", 124: "UNKNOWN_PROPOSAL", 125: "ALREADY_DECIDED",
         126: "PROPOSAL_EXPIRED", 127: "PROPOSAL_SUPERSEDED", 128: "PROPOSAL_CLOSED", 129: "BAD_CONFIGURATION",
         130: "TOO_MANY_PROPOSALS", 255: "INVALID_OTHER_REASON"}


class Code(Int):
    def read(self, r):
        v = super().read(r)
        need(v in CODES, "Encoding", "an unknown validation code")
        return v


ROLE = Enum(*[NONE] * len(ROLES))
MEMBER = Struct(("actor", STR), ("role", ROLE), ("name", STR))
SIGNATURE = Struct(("certificate", DIGEST), ("algorithm", Enum(NONE, NONE)), ("bytes", Fixed(64)))
CALL = Struct(("chaincode", STR), ("function", STR), ("argument", BYTES))
BATCH = Struct(("network", DIGEST), ("sender", MEMBER), ("incarnation", U64), ("sequence", U64), ("previous", DIGEST),
               ("created_nano", I64), ("count", U32), ("calls_root", DIGEST), ("component", Opt(DIGEST)),
               ("executable", DIGEST))
REQUEST = Struct(("network", DIGEST), ("epoch", U64), ("sender", MEMBER), ("nonce", Fixed(16)), ("expires_at", U64),
                 ("call", DIGEST))
PROPOSAL = Struct(("network", DIGEST), ("leader", MEMBER), ("term", U64), ("raft_index", U64), ("height", U64),
                  ("previous", DIGEST), ("time_nano", I64), ("certificates_root", DIGEST), ("envelopes_root", DIGEST), ("envelopes", U32))
HEADER = Struct(("network", DIGEST), ("height", U64), ("previous", DIGEST), ("proposal", DIGEST),
                ("transactions_root", DIGEST), ("transactions", U32), ("state_root", DIGEST), ("config_root", DIGEST),
                ("next_config_root", DIGEST), ("time_nano", I64), ("raft_index", U64))
RESULT = Struct(("id", DIGEST), ("code", Code(1)), ("fuel", U64), ("output", BYTES))
VOTE = Struct(("network", DIGEST), ("height", U64), ("digest", DIGEST))
SIGNED_VOTE = Struct(("vote", VOTE), ("key", Fixed(32)), ("signature", Fixed(64)))
INCLUSION = Struct(("index", U32), ("count", U32), ("path", List(DIGEST)))
LOG_HEAD = Struct(("length", U64), ("peaks", List(DIGEST)))
PROVENANCE = Struct(("tx_id", DIGEST), ("sender", MEMBER), ("height", U64), ("index", U32), ("time_nano", I64))
MAP_PROOF = Struct(("siblings", List(DIGEST)), ("other", Opt(Struct(("key", DIGEST), ("value", DIGEST)))))

POLICY = Enum(NONE, NONE, Struct(("n", U32)), NONE)  # all, majority, at least, two thirds
PEER = Struct(("name", STR), ("raft_id", U64), ("address", STR), ("signing_key", Fixed(32)))
SUFFRAGE = Enum(NONE, NONE, NONE)  # nonvoter, voter, staging
ACTOR = Struct(("name", STR), ("authorities", List(BYTES)), ("peer", Opt(PEER)), ("suffrage", SUFFRAGE))
LIMITS = {  # name: default, from, to
    "block_max_transactions": (4000, 1, 100000), "block_timeout_ms": (500, 0, 60000),
    "clock_drift_ms": (5000, 1000, 3600000), "collection_window_ms": (60000, 1000, 86400000),
    "fuel_per_call": (50000000, 1000000, 10000000000), "migration_writes": (1000000, 1, 16000000),
    "collector_grace_ms": (3600000, 0, 2592000000), "inventory_interval_ms": (3600000, 1000, 31536000000),
    "actor_daily_bytes": (8589934592, 67108864, 1125899906842624)}
CONFIG = Struct(
    ("network", STR), ("epoch", U64), ("actors", List(ACTOR)), ("revocations", Struct(("count", U64), ("digest", DIGEST))),
    ("finality", POLICY), ("lifecycle", POLICY), ("limits", Struct(*[(n, U64) for n in LIMITS])),
    ("chaincodes", List(Struct(("name", STR), ("version", STR), ("digest", DIGEST)))),
    ("engine", Struct(("engine", STR), ("architecture", STR), ("configuration", DIGEST))), ("next_raft_id", U64),
    ("executables", Set(DIGEST)), ("replaced_collectors", List(Struct(("component", Opt(DIGEST)), ("until", I64)))),
    ("labels", Set(STR)))
GENESIS = Struct(("created_nano", I64), ("config", CONFIG))

WINDOW = 64
FINAL = Struct(("header", HEADER), ("descendants", List(HEADER)), ("signatures", Map(STR, Fixed(64))))
SUBJECT = Enum(Struct(("call", CALL), ("place", Opt(INCLUSION))), NONE)
RECEIPT = Struct(("statement", Enum(BATCH, REQUEST)), ("signature", SIGNATURE), ("certificate", BYTES),
                 ("subject", SUBJECT), ("result", RESULT), ("path", INCLUSION), ("finality", FINAL))
PAGE = Struct(("chaincode", STR), ("log", BYTES), ("head", LOG_HEAD), ("head_proof", MAP_PROOF), ("from", U64),
              ("entries", List(Struct(("provenance", PROVENANCE), ("value", BYTES)))), ("beside", List(DIGEST)),
              ("finality", FINAL))
ENVELOPE = Enum(Struct(("header", BATCH), ("calls", List(CALL)), ("signature", SIGNATURE)),
                Struct(("header", REQUEST), ("call", CALL), ("signature", SIGNATURE)))
BLOCK_PROPOSAL = Struct(("header", PROPOSAL), ("certificates", List(BYTES)), ("envelopes", List(ENVELOPE)), ("signature", SIGNATURE))
SIGNER = Struct(("newest", Opt(Struct(("height", U64), ("digest", DIGEST)))),
                ("peer", Struct(("name", STR), ("address", STR), ("signing_key", Fixed(32)))))
RESUME = Struct(("epoch", U64), ("base", HEADER), ("time_nano", I64), ("signers", Map(STR, SIGNER)), ("dropped", Set(STR)),
                ("revoked", Set(DIGEST)))
CHANGE = Struct(("config", CONFIG), ("revoked", List(DIGEST)), ("finality", FINAL), ("resume", Opt(BLOCK_PROPOSAL)))


def pair(statement):
    one = Struct(("statement", statement), ("signature", SIGNATURE), ("certificate", BYTES))
    return Struct(("first", one), ("second", one))


EVIDENCE = Enum(Struct(("lower", SIGNED_VOTE), ("upper", SIGNED_VOTE), ("headers", List(HEADER))), pair(PROPOSAL), pair(BATCH))

OPT_I64, OPT_STR = Opt(I64), Opt(STR)
RESOURCES = Struct(("nano_cpus", OPT_I64), ("cpu_quota", OPT_I64), ("cpu_period", OPT_I64), ("cpu_shares", OPT_I64),
                   ("cpuset_cpus", OPT_STR), ("memory", OPT_I64), ("memory_reservation", OPT_I64),
                   ("requested_nano_cpus", OPT_I64), ("requested_memory", OPT_I64))
FACTS = Struct(("image_digest", OPT_STR), ("started_nano", OPT_I64), ("finished_nano", OPT_I64),
               ("exit_code", OPT_I64), ("oom_killed", Opt(BOOL)), ("resources", Opt(RESOURCES)))
KINDS, OBSERVED = ["container", "service", "collector"], ["observed", "inferred", "gap"]
EVENT = Struct(("kind", Enum(NONE, NONE, NONE)), ("action", STR), ("actor_id", STR), ("attributes", Map(STR, STR)),
               ("scope", STR), ("time", I64), ("time_nano", I64), ("received_nano", I64), ("sequence", U64),
               ("observation", Enum(NONE, NONE, NONE)), ("facts", Opt(FACTS)))


# ---------------------------------------------------------------- digests

@functools.cache
def context(name):
    return blake3(derive_key_context=f"event2ledger v1 {name}")


def digest(name, data):
    h = context(name).copy()
    h.update(data)
    return h.digest()


def object_digest(name, kind, v):
    return digest(name, encode(kind, v))


def header_digest(h):
    return object_digest("header", HEADER, h)


def call_digest(c):
    return digest("call", STR.write(c["chaincode"]) + STR.write(c["function"]) + digest("value", c["argument"]))


def vote_for(h):
    return {"network": h["network"], "height": h["height"], "digest": header_digest(h)}


def vote_digest(vote):
    return object_digest("endorsement", VOTE, vote)


def node(left, right):
    return digest("merkle node", left + right)


# ---------------------------------------------------------------- signatures

P = 2 ** 255 - 19
D = -121665 * pow(121666, -1, P) % P


def small_order_ys():
    """y of the eight points of small order: 0, 1, -1, and two for the points of order 8."""
    ys = {0, 1, P - 1}
    root = sqrt((1 + D) % P)
    for r in (root, P - root):  # twice a point of order 8 has y = 0: there x^2 = -y^2, and the curve gives d y^4 + 2 y^2 = 1
        y = sqrt((r - 1) * pow(D, -1, P) % P)
        if y is not None:
            ys |= {y, P - y}
    return ys


def sqrt(a):
    x = pow(a, (P + 3) // 8, P)
    if x * x % P != a % P:
        x = x * pow(2, (P - 1) // 4, P) % P
    return x if x * x % P == a % P else None


SMALL = small_order_ys()
assert len(SMALL) == 5
P256_N = 0xFFFFFFFF00000000FFFFFFFFFFFFFFFFBCE6FAADA7179E84F3B9CAC2FC632551
P256_P = 2 ** 256 - 2 ** 224 + 2 ** 192 + 2 ** 96 - 1
P256_B = 0x5AC635D8AA3A93E7B3EBBD55769886BC651D06B0CC53B0F63BCE3C3E27D2604B


def small(point):
    return (int.from_bytes(point, "little") & (2 ** 255 - 1)) % P in SMALL


@functools.lru_cache(200000)
def verify_ed25519(key, signature, message):
    if len(signature) != 64 or small(key) or small(signature[:32]):
        return False
    try:
        ed25519.Ed25519PublicKey.from_public_bytes(key).verify(signature, message)
        return True
    except (InvalidSignature, ValueError):
        return False


def verify_p256(key, r, s, message):
    if not (0 < r < P256_N and 0 < s < P256_N):
        return False
    public = ec.EllipticCurvePublicKey.from_encoded_point(ec.SECP256R1(), key)
    try:
        public.verify(encode_dss_signature(r, s), message, ec.ECDSA(hashes.SHA256()))
        return True
    except InvalidSignature:
        return False


def check_signature(signature, certificate, message):
    need(signature["certificate"] == certificate.digest, "Signature", "of another certificate")
    need(signature["algorithm"][0] == certificate.algorithm, "Signature", "another algorithm")
    b = signature["bytes"]
    if certificate.algorithm == 0:
        good = verify_ed25519(certificate.key, b, message)
    else:
        r, s = int.from_bytes(b[:32], "big"), int.from_bytes(b[32:], "big")
        good = s <= P256_N // 2 and verify_p256(certificate.key, r, s, message)
    need(good, "Signature", "it does not hold")


# ---------------------------------------------------------------- certificates

class Der:
    def __init__(self, data):
        self.data, self.at = data, 0

    def next(self, tag=None):
        """The next value: tag, contents, all its bytes."""
        start, d = self.at, self.data
        need(len(d) - start >= 2, "Certificate", "DER ends early")
        t, length, at = d[start], d[start + 1], start + 2
        if length >= 128:
            n = length - 128
            need(n in (1, 2) and len(d) - at >= n, "Certificate", "DER length")
            length = int.from_bytes(d[at:at + n], "big")
            need(length >= (128 if n == 1 else 256), "Certificate", "DER length is not the shortest")
            at += n
        need(len(d) - at >= length, "Certificate", "DER ends early")
        need(tag is None or t == tag, "Certificate", "another tag")
        self.at = at + length
        return t, d[at:self.at], d[start:self.at]

    def more(self):
        return self.at < len(self.data)

    def end(self):
        need(not self.more(), "Certificate", "bytes are left over")


NAME = re.compile(r"[a-z0-9][a-z0-9-]{0,62}")
KEY_USAGE, ALT_NAME, CONSTRAINTS, EXT_USAGE = (bytes([0x55, 0x1D, n]) for n in (15, 17, 19, 37))
NAME_CONSTRAINTS, COMMON_NAME = bytes([0x55, 0x1D, 30]), bytes([0x55, 4, 3])
CLIENT_AUTH = bytes.fromhex("2b06010505070302")
ALGORITHMS = [bytes.fromhex("06032b6570"), bytes.fromhex("06082a8648ce3d040302")]
ED_KEY = bytes.fromhex("300506032b6570032100")
EC_KEY = bytes.fromhex("301306072a8648ce3d020106082a8648ce3d030107034200")


def is_name(text):
    return NAME.fullmatch(text) is not None


def der_time(der):
    tag, text, _ = der.next()
    need(tag in (0x17, 0x18), "Certificate", "no time")
    need(re.fullmatch(rb"[0-9]{%d}Z" % (12 if tag == 0x17 else 14), text), "Certificate", "form of a time")
    text = text.decode()
    if tag == 0x17:
        text = ("20" if text[:2] < "50" else "19") + text
    y, mo, d, h, mi, s = int(text[:4]), *(int(text[i:i + 2]) for i in range(4, 14, 2))
    try:
        date(y, mo, d)
    except ValueError:
        raise Fail("Certificate", "no such day") from None
    need(y >= 1970 and h < 24 and mi < 60 and s < 60, "Certificate", "no such time")
    return calendar.timegm((y, mo, d, h, mi, s))


class Certificate:
    """What any certificate has: the form of certificates.md."""

    def __init__(self, der):
        need(len(der) <= 8192, "Certificate", "too long")
        self.digest = digest("certificate", der)
        outer = Der(der)
        inner = Der(outer.next(0x30)[1])
        outer.end()
        _, signed, self.signed = inner.next(0x30)
        _, algorithm, algorithm_bytes = inner.next(0x30)
        need(algorithm in ALGORITHMS, "Certificate", "algorithm")
        self.signed_with = ALGORITHMS.index(algorithm)
        signature = inner.next(0x03)[1]
        need(signature[:1] == b"\0", "Certificate", "unused bits")
        self.signature = signature[1:]
        inner.end()
        d = Der(signed)
        need(d.next(0xA0)[1] == b"\2\1\2", "Certificate", "version")
        d.next(0x02)
        need(d.next(0x30)[2] == algorithm_bytes, "Certificate", "two algorithms")
        self.issuer = d.next(0x30)[2]
        validity = Der(d.next(0x30)[1])
        self.not_before, self.not_after = der_time(validity), der_time(validity)
        validity.end()
        need(self.not_before <= self.not_after, "Certificate", "validity")
        _, self.subject_contents, self.subject = d.next(0x30)
        key = d.next(0x30)[1]
        if key[:10] == ED_KEY and len(key) == 42:
            self.algorithm, self.key = 0, key[10:]
        else:
            need(key[:24] == EC_KEY and len(key) == 89 and key[24] == 4, "Certificate", "key")
            self.algorithm, self.key = 1, key[24:]
            x, y = int.from_bytes(self.key[1:33], "big"), int.from_bytes(self.key[33:], "big")
            need(x < P256_P and y < P256_P and (y * y - x ** 3 + 3 * x - P256_B) % P256_P == 0, "Certificate", "point")
        self.key_digest = digest("public key", bytes([self.algorithm]) + self.key)
        outer = Der(d.next(0xA3)[1])
        d.end()
        extensions = Der(outer.next(0x30)[1])
        outer.end()
        self.extensions = {}
        while extensions.more():
            e = Der(extensions.next(0x30)[1])
            oid = e.next(0x06)[1]
            tag, value, _ = e.next()
            critical = tag == 0x01
            if critical:
                need(value == b"\xff", "Certificate", "critical")
                tag, value, _ = e.next()
            need(tag == 0x04, "Certificate", "value of an extension")
            e.end()
            need(oid not in self.extensions, "Certificate", "an extension twice")
            self.extensions[oid] = critical, value


class Member(Certificate):
    """A member's certificate."""

    def __init__(self, der):
        super().__init__(der)
        critical = {oid for oid, (c, _) in self.extensions.items() if c}
        need(critical <= {KEY_USAGE, ALT_NAME, CONSTRAINTS, EXT_USAGE}, "Certificate", "critical extension")
        if CONSTRAINTS in self.extensions:
            need(self.extensions[CONSTRAINTS][1] in (b"\x30\0", b"\x30\3\1\1\0"), "Certificate", "an authority")
        if EXT_USAGE in self.extensions:
            uses = [v for _, v, _ in sequence(self.extensions[EXT_USAGE][1], 0x06)]
            need(CLIENT_AUTH in uses, "Certificate", "extKeyUsage")
        need(ALT_NAME in self.extensions, "Certificate", "no subjectAltName")
        uris = [v for t, v, _ in sequence(self.extensions[ALT_NAME][1]) if t == 0x86]
        need(len(uris) == 1, "Certificate", "not one URI")
        parts = uris[0].decode("latin-1").split("/")
        need(len(parts) == 6 and parts[:2] == ["spiffe:", ""] and parts[4] in ROLES, "Certificate", "URI")
        self.network, self.actor, self.role, self.name = parts[2:]
        need(all(map(is_name, (self.network, self.actor, self.name))), "Certificate", "names in the URI")
        names = []
        subject = Der(self.subject_contents)
        while subject.more():
            one = Der(subject.next(0x31)[1])
            while one.more():
                attribute = Der(one.next(0x30)[1])
                oid = attribute.next(0x06)[1]
                tag, value, _ = attribute.next()
                attribute.end()
                if oid == COMMON_NAME:
                    names.append((tag, value))
        need(len(names) == 1 and names[0][0] in (0x0C, 0x13) and names[0][1] == self.name.encode(), "Certificate",
             "commonName")
        self.member = self.actor, self.role, self.name


def sequence(data, tag=None):
    d = Der(data)
    inner = Der(d.next(0x30)[1])
    d.end()
    values = []
    while inner.more():
        values.append(inner.next(tag))
    return values


@functools.lru_cache(100000)
def authority(der):
    """An authority, or None if these bytes are none."""
    try:
        c = Certificate(der)
        need(CONSTRAINTS in c.extensions and NAME_CONSTRAINTS not in c.extensions, "Certificate")
        value = Der(c.extensions[CONSTRAINTS][1])
        need(Der(value.next(0x30)[1]).next(0x01)[1] == b"\xff", "Certificate")
        value.end()
        return c
    except Fail:
        return None


@functools.lru_cache(100000)
def parsed(der):
    try:
        return Member(der)
    except Fail as f:
        return f


def parse(der):
    c = parsed(bytes(der))
    if isinstance(c, Fail):
        raise c
    return c


@functools.lru_cache(100000)
def has_issued(authority_der, der):
    a, c = authority(authority_der), parse(der)
    if a is None or c.issuer != a.subject or c.signed_with != a.algorithm:
        return False
    if a.algorithm == 0:
        return verify_ed25519(a.key, c.signature, c.signed)
    try:
        r, s = decode_dss_signature(c.signature)
        d = Der(c.signature)  # strictly DER: SEQUENCE of two INTEGERs
        assert encode_dss_signature(r, s) == c.signature
        d.next(0x30)
        return verify_p256(a.key, r, s, c.signed)
    except (ValueError, AssertionError, Fail):
        return False


def issued(der, config):
    """1 and 3 of *good at a time*, without the revocations between them."""
    c = parse(der)
    actor = next((a for a in config["actors"] if a["name"] == c.actor), None)
    return c.network == config["network"] and actor is not None and any(
        has_issued(a, der) for a in actor["authorities"])


def check_good(der, known, time_nano):
    c = parse(der)
    need(issued(der, known.config), "Certificate", "its actor has not issued it")
    need(c.key_digest not in known.revoked, "Certificate", "revoked")
    need(c.not_before <= time_nano // 10 ** 9 <= c.not_after, "Certificate", "not valid at that time")


# ---------------------------------------------------------------- trees

def check_inclusion(leaf, proof, root, count, what):
    index, n, path = proof["index"], proof["count"], proof["path"]
    need(n == count and index < n, "NotIncluded", what)
    sides = []  # from the root down: is the leaf in the right half?
    while n > 1:
        k = 1 << (n - 1).bit_length() - 1
        right = index >= k
        sides.append(right)
        index, n = (index - k, n - k) if right else (index, k)
    need(len(sides) == len(path), "NotIncluded", what)
    for right, sibling in zip(reversed(sides), path):
        leaf = node(sibling, leaf) if right else node(leaf, sibling)
    need(leaf == root, "NotIncluded", what)


def check_map(proof, root, state_key, value):
    """`value` are the bytes at the key; None: that there are none."""
    key, siblings, other = digest("map key", state_key), proof["siblings"], proof["other"]
    bits = int.from_bytes(key, "big")
    need(len(siblings) <= 256, "NotIncluded", "too deep")
    if value is not None:
        need(other is None, "NotIncluded", "a value and another leaf")
        h = digest("map leaf", key + digest("value", value))
    elif other is None:
        h = bytes(32)
    else:
        need(other["key"] != key, "NotIncluded", "the key is there")
        shift = 256 - len(siblings)
        need(int.from_bytes(other["key"], "big") >> shift == bits >> shift, "NotIncluded", "a leaf from elsewhere")
        h = digest("map leaf", other["key"] + other["value"])
    for d in reversed(range(len(siblings))):
        h = digest("map node", siblings[d] + h if bits >> 255 - d & 1 else h + siblings[d])
    need(h == root, "NotIncluded", "the state does not say so")


def check_range(head, start, leaves, beside):
    length, peaks = head["length"], head["peaks"]
    end = start + len(leaves)
    need(len(peaks) == length.bit_count() and end < 2 ** 64 and end <= length, "NotIncluded", "range")
    leaves, beside = iter(leaves), iter(beside)

    def take(it):
        v = next(it, None)
        need(v is not None, "NotIncluded", "a hash is missing")
        return v

    def root(at, size):
        if not (at < end and start < at + size):
            return take(beside)
        if size == 1:
            return take(leaves)
        left = root(at, size // 2)
        return node(left, root(at + size // 2, size // 2))

    at = 0
    sizes = [1 << b for b in reversed(range(64)) if length >> b & 1]
    for peak, size in zip(peaks, sizes):
        if at < end and start < at + size:
            need(root(at, size) == peak, "NotIncluded", "entries")
        at += size
    need(next(beside, None) is None and next(leaves, None) is None, "NotIncluded", "hashes are left")


def peaks_of(leaves):
    """Head of a log with these leaves."""
    stack = []
    for leaf in leaves:
        size = 1
        while stack and stack[-1][0] == size:
            leaf, size = node(stack.pop()[1], leaf), size * 2
        stack.append((size, leaf))
    return {"length": len(leaves), "peaks": [h for _, h in stack]}


def fold(peaks):
    if not peaks:
        return digest("merkle empty", b"")
    h = peaks[-1]
    for p in reversed(peaks[:-1]):
        h = node(p, h)
    return h


def tree_root(leaves):
    return fold(peaks_of(leaves)["peaks"])


# ---------------------------------------------------------------- the anchor

class Known:
    """A configuration that came into force, and all keys that are revoked with it."""

    def __init__(self, config, revoked):
        self.config, self.revoked = config, frozenset(revoked)
        self.root = object_digest("config", CONFIG, config)
        self.epoch = config["epoch"]

    def voters(self):
        return {a["name"]: a["peer"] for a in self.config["actors"] if a["suffrage"][0] == 1 and a["peer"]}

    def required(self, policy="finality"):
        return required(self.config[policy], len(self.voters()))


def required(policy, n):
    tag, fields = policy
    return max(1, (n, n // 2 + 1, fields.get("n"), (2 * n + 2) // 3)[tag])


def why_unusable(c):
    actors, chaincodes = c["actors"], c["chaincodes"]
    peers = [a["peer"] for a in actors if a["peer"]]
    names = [c["network"], *(a["name"] for a in actors), *(p["name"] for p in peers), *(x["name"] for x in chaincodes)]
    if not all(map(is_name, names)):
        return "a name is none"
    for some in (actors, chaincodes):
        if any(a["name"] >= b["name"] for a, b in zip(some, some[1:])):
            return "names are not ascending"
    for a in actors:
        if not 1 <= len(a["authorities"]) <= 8 or not all(map(authority, a["authorities"])):
            return "an authority is none"
        if a["suffrage"][0] != 0 and not a["peer"]:
            return "a voter without peer"
    ids = [p["raft_id"] for p in peers]
    if len(set(ids)) < len(ids) or any(i >= c["next_raft_id"] for i in ids):
        return "Raft ids"
    if len({p["signing_key"] for p in peers}) < len(peers):
        return "signing keys"
    voters = sum(a["suffrage"][0] == 1 for a in actors)
    if not voters or c["finality"][0] == 2 or any(required(c[p], voters) > voters for p in ("finality", "lifecycle")):
        return "policy"
    if any(not low <= c["limits"][n] <= high for n, (_, low, high) in LIMITS.items()):
        return "a limit is out of range"
    if len(c["labels"]) > 32 or not all(re.fullmatch(r"[!-<>-~]{1,128}", x) for x in c["labels"]):
        return "labels"
    return None


def with_revoked(revocations, keys):
    count, so_far = revocations["count"], revocations["digest"]
    for key in keys:
        count, so_far = count + 1, digest("revocation", so_far + key)
    return {"count": count, "digest": so_far}


def follows(h, below):
    return (h["network"] == below["network"] and h["previous"] == header_digest(below) and h["height"] == below["height"] + 1 and
            h["config_root"] == below["next_config_root"] and h["time_nano"] >= below["time_nano"])


def check_quorum(proof, known):
    voters, signed = known.voters(), vote_digest(vote_for([proof["header"], *proof["descendants"]][-1]))
    for actor, signature in proof["signatures"].items():
        need(actor in voters and verify_ed25519(voters[actor]["signing_key"], signature, signed), "Endorsement", ascii(actor))
    need(len(proof["signatures"]) >= known.required(), "TooFewEndorsements")


def is_address(text):
    host, _, port = text.rpartition(":")
    if not re.fullmatch(r"[1-9][0-9]{0,4}", port) or int(port) > 65535:
        return False
    try:
        ip = ipaddress.IPv6Address(host[1:-1]) if host[:1] + host[-1:] == "[]" else ipaddress.IPv4Address(host)
        return "%" not in host and int(ip) != 0
    except ValueError:
        labels = host.split(".")
        return len(host) <= 253 and not labels[-1].isdigit() and all(re.fullmatch(r"(?!-)[\w-]{1,63}(?<!-)", x, re.ASCII) for x in labels)


def resume_proposal(resume, requests, certificates):
    """The block proposal that a resume's requests make."""
    base, first = resume["base"], requests[0]
    leaves = [digest("envelope", object_digest("request", REQUEST, q["header"]) + SIGNATURE.write(q["signature"])) for q in requests]
    header = {"network": base["network"], "leader": first["header"]["sender"], "term": 1, "raft_index": base["raft_index"] + 1,
              "height": base["height"] + 1, "previous": base["proposal"], "time_nano": resume["time_nano"],
              "certificates_root": tree_root([digest("certificate", der) for der in certificates]),
              "envelopes_root": tree_root(leaves), "envelopes": len(requests)}
    return {"header": header, "certificates": certificates, "envelopes": [(1, q) for q in requests], "signature": first["signature"]}


def resumed(resume, before):
    """The resumed configuration."""
    c, keys = copy.deepcopy(before.config), [key for key in resume["revoked"] if key not in before.revoked]
    c["epoch"], c["revocations"] = resume["epoch"], with_revoked(c["revocations"], keys)
    for a in c["actors"]:
        if a["name"] in resume["signers"]:
            a["peer"] = {**resume["signers"][a["name"]]["peer"], "raft_id": c["next_raft_id"]}
            c["next_raft_id"] += 1
    c["actors"] = [a for a in c["actors"] if a["name"] not in resume["dropped"]]
    if resume["dropped"] and c["lifecycle"][1].get("n", 0) > sum(a["suffrage"][0] == 1 for a in c["actors"]):
        c["lifecycle"] = 0, {}
    return Known(c, before.revoked | set(keys))


def check_two_thirds(certificates, known, time_nano):
    good = 0
    for der in certificates:
        try:
            check_good(der, known, time_nano)
            good += parse(der).actor in known.voters()
        except Fail:
            pass
    need(good >= required((3, {}), len(known.voters())), "Resume", "too few signers")


def valid_resume(proposal, before):
    """The resume of a block proposal, and the resumed configuration."""
    requests, certificates = [q for tag, q in proposal["envelopes"] if tag == 1], proposal["certificates"]
    need(0 < len(requests) == len(certificates), "Resume", "its requests")
    call = requests[0]["call"]
    resume = decode(RESUME, call["argument"])
    base, signers, voters = resume["base"], resume["signers"], before.voters()
    need((call["chaincode"], call["function"]) == ("governance", "resume") and
         len(call["argument"]) <= 4194304 + 65536, "Resume", "its call")
    need(proposal == resume_proposal(resume, requests, certificates) and base["next_config_root"] == before.root and
         resume["time_nano"] >= base["time_nano"] and [parse(der).actor for der in certificates] == list(signers), "Resume", "its form")
    for q, der in zip(requests, certificates):
        c, s = parse(der), q["header"]
        need(q["call"] == call and c.role == "admin" and c.key_digest not in resume["revoked"] and s == {
            "network": base["network"], "epoch": before.epoch, "sender": {"actor": c.actor, "role": (2, {}), "name": c.name},
            "nonce": s["nonce"], "expires_at": base["height"] + 1, "call": call_digest(call)}, "Resume", "a request")
        check_good(der, before, resume["time_nano"])
        check_signature(q["signature"], c, object_digest("request", REQUEST, s))
    need(resume["epoch"] > before.epoch, "Resume", "its epoch")
    check_two_thirds(certificates, before, resume["time_nano"])
    keys = [peer["signing_key"] for peer in voters.values()]
    need(all(actor in voters and s["peer"]["signing_key"] not in keys and is_address(s["peer"]["address"])
             for actor, s in signers.items()), "Resume", "a signer")
    need(set(resume["dropped"]) <= {a["name"] for a in before.config["actors"]} - set(signers), "Resume", "a dropped actor")
    after = resumed(resume, before)
    need(not why_unusable(after.config) and len(signers) >= after.required(), "Resume", "its configuration")
    return resume, after


class Anchor:
    def __init__(self, genesis):
        self.network = object_digest("genesis", GENESIS, genesis)
        self.known = {0: Known(genesis["config"], ())}  # by the height from which it is in force

    def at(self, height):
        return self.known[max(h for h in self.known if h <= height)]

    def resumes_at(self, height):
        return self.at(height).epoch < self.at(height + 1).epoch

    def certifiers(self, proof):
        height = [proof["header"], *proof["descendants"]][-1]["height"]
        return self.at(height + self.resumes_at(height))

    def learn(self, change):
        config, final, proposal = change["config"], change["finality"], change["resume"]
        h, own = final["header"] if proposal else self.check_final(final), proposal and not final["descendants"]
        need(h["network"] == self.network, "OtherNetwork", "header")
        named = [at for at, known in self.known.items() if at <= h["height"] and known.root == h["config_root"]]
        need(named, "Configuration", f"of height {h['height']}")
        known, newest, start = self.known[max(named)], self.known[max(self.known)], h["height"] + 1
        new = Known(config, known.revoked | set(change["revoked"]))
        need(h["next_config_root"] == new.root != h["config_root"], "NotIncluded", "the change")
        unusable = why_unusable(config)
        need(not unusable, "Inconsistent", unusable)
        need(own or new.epoch == known.epoch, "Inconsistent", "another epoch")
        need(config["revocations"] == with_revoked(known.config["revocations"], change["revoked"]), "NotIncluded", "revoked keys")
        if proposal:
            try:
                resume, after = valid_resume(proposal, known if own else new)
            except Fail as f:
                raise Fail("Resume", f) from None
            *below, top = h, *final["descendants"]
            need(follows(top, resume["base"]) and top["proposal"] == object_digest("proposal", PROPOSAL, proposal["header"]) and
                 top["next_config_root"] == after.root and below in ([], [resume["base"]]), "Resume", "another block")
            if after.epoch > newest.epoch:
                check_two_thirds(proposal["certificates"], newest, resume["time_nano"])
            check_quorum(final, after)
        if new.epoch > newest.epoch:
            self.known = {at: one for at, one in self.known.items() if at <= max(named)}
        if max(named) == max(self.known):
            self.known[start] = new
        need(start in self.known and self.known[start].root == new.root, "Inconsistent", "it contradicts a known change")

    def check_final(self, proof):
        headers = [proof["header"], *proof["descendants"]]
        h = headers[0]
        need(h["network"] == self.network, "OtherNetwork", "header")
        need(all(follows(b, a) for a, b in zip(headers, headers[1:])), "Chain")
        window = headers[:-1] if self.resumes_at(headers[-1]["height"]) else headers
        need(len(window) <= WINDOW and all(one["config_root"] == h["config_root"] for one in window), "Chain", "beyond the window")
        for one in headers:
            at = one["height"]
            need(one["config_root"] == self.at(at).root and (not self.resumes_at(at) or one["next_config_root"] == self.at(at + 1).root),
                 "Configuration", f"of height {at}")
        check_quorum(proof, self.certifiers(proof))
        return h

    # ------------------------------------------------------------ proofs

    def about_block(self, proof):
        h = proof["header"]
        return {"block": header_digest(h).hex(),
                "endorsed_by": list(proof["signatures"]),
                "voters": len(self.certifiers(proof).voters())}

    def checkpoint(self, proof):
        h = self.check_final(proof)
        return {"height": h["height"], "block_time_nano": h["time_nano"], "state_root": h["state_root"].hex(),
                **self.about_block(proof)}

    def receipt(self, r):
        h = self.check_final(r["finality"])
        (request, statement), (refused, subject), result = r["statement"], r["subject"], r["result"]
        sender = statement["sender"]
        number = 0
        if not refused:
            need((subject["place"] is None) == bool(request), "Inconsistent", "place of the call")
            number = 0 if request else subject["place"]["index"]
        signed = object_digest("request", REQUEST, statement) if request else object_digest("batch", BATCH, statement)
        envelope = digest("envelope", signed + SIGNATURE.write(r["signature"]))
        leaf = digest("transaction", envelope + U32.write(number) + RESULT.write(result))
        check_inclusion(leaf, r["path"], h["transactions_root"], h["transactions"], "transaction")
        who = f"{sender['actor']}/{ROLES[sender['role'][0]]}/{sender['name']}"
        call = None
        if refused:
            need(result["id"] == envelope and result["code"] != 0, "Inconsistent", "no refusal")
            need(not r["certificate"] or digest("certificate", r["certificate"]) == r["signature"]["certificate"],
                 "Inconsistent", "another certificate")
        else:
            call = subject["call"]
            d = call_digest(call)
            plain = statement["network"] + MEMBER.write(sender)
            if request:
                need(d == statement["call"], "NotIncluded", "call")
                plain += statement["nonce"]
            else:
                check_inclusion(d, subject["place"], statement["calls_root"], statement["count"], "call")
                plain += U64.write(statement["incarnation"]) + U64.write(statement["sequence"]) + U32.write(number)
            need(result["id"] == digest("transaction id", plain), "Inconsistent", "id")
            need(statement["network"] == self.network, "OtherNetwork", "statement")
            c = parse(r["certificate"])
            need("/".join(c.member) == who, "Inconsistent", "another's certificate")
            check_good(r["certificate"], self.at(h["height"]), h["time_nano"])
            check_signature(r["signature"], c, signed)
            event = None
            try:
                e = decode(EVENT, call["argument"])
                event = {"type": KINDS[e["kind"][0]], "action": e["action"], "actor_id": e["actor_id"],
                         "time_nano": e["time_nano"], "observed": OBSERVED[e["observation"][0]],
                         "attributes": e["attributes"]}
            except Fail:
                pass
            call = {"chaincode": call["chaincode"], "function": call["function"], "argument": call["argument"].hex(),
                    "event": event}
        return {"tx_id": result["id"].hex(), "height": h["height"], "block_time_nano": h["time_nano"],
                "index": r["path"]["index"], "validation_code": CODES[result["code"]],
                "claimed_sender" if refused else "sender": who, "call": call, **self.about_block(r["finality"])}

    def page(self, p):
        h = self.check_final(p["finality"])
        chaincodes = [c["name"] for c in self.at(h["height"]).config["chaincodes"]]
        need(p["chaincode"] in chaincodes, "Chaincode", "not in force")
        head = p["head"]
        need(head["length"] or not head["peaks"], "Inconsistent", "an empty log with peaks")
        name = p["chaincode"].encode()
        check_map(p["head_proof"], h["state_root"], bytes([2, len(name)]) + name + p["log"],
                  encode(LOG_HEAD, head) if head["length"] else None)
        leaves = [digest("log entry", PROVENANCE.write(e["provenance"]) + digest("value", e["value"]))
                  for e in p["entries"]]
        check_range(head, p["from"], leaves, p["beside"])
        return leaves

    def whole_log(self, pages):
        """All entries of pages that make one log, as of the last page's block."""
        need(pages, "File", "no pages")
        leaves, entries = [], []
        for p in pages:
            need((p["chaincode"], p["log"]) == (pages[0]["chaincode"], pages[0]["log"]) and p["from"] == len(leaves),
                 "File", "pages do not go on")
            leaves += self.page(p)
            entries += p["entries"]
        last = pages[-1]
        need(last["head"] == peaks_of(leaves), "File", "not the whole log")
        need(last["chaincode"] != "collector", "File", "what collectors run keeps no events")
        h = last["finality"]["header"]
        about = {"chaincode": last["chaincode"], "as_of_height": h["height"], "as_of_time_nano": h["time_nano"],
                 **self.about_block(last["finality"])}
        return last["log"], entries, about

    def history(self, pages):
        log, entries, about = self.whole_log(pages)
        kind, who, id_ = history_of(log)
        actors = [a["name"] for a in self.at(about["as_of_height"]).config["actors"]]
        need(entries or who.split("/")[0] in actors, "File", "an empty history of nobody's")
        events = []
        for n, e in enumerate(entries):
            p = e["provenance"]
            try:
                v = decode(EVENT, e["value"])
            except Fail as f:
                raise Fail("File", f"an entry is no event: {f}") from None
            events.append({
                "type": KINDS[v["kind"][0]], "action": v["action"], "actor_id": v["actor_id"],
                "attributes": v["attributes"], "scope": v["scope"], "time": v["time"], "time_nano": v["time_nano"],
                "received_nano": v["received_nano"], "sequence": v["sequence"],
                "observed": OBSERVED[v["observation"][0]], "facts": v["facts"], "position": n,
                "tx_id": p["tx_id"].hex(), "actor": p["sender"]["actor"], "role": ROLES[p["sender"]["role"][0]],
                "sender": p["sender"]["name"], "height": p["height"], "index": p["index"],
                "block_time_nano": p["time_nano"]})
        return {"kind": kind, "id": id_, "collector": who, "events": events, **about}

    def recordings(self, pages):
        log, entries, about = self.whole_log(pages)
        try:
            prefix, id_ = log.decode().split("/", 1)
        except ValueError:
            raise Fail("File", "not a log of recordings") from None
        kind = kind_of(id_)
        need(prefix == "recorded" and kind in ("container", "service"), "File", "not a log of recordings")
        senders = [e["provenance"]["sender"] for e in entries]
        return {"kind": kind, "id": id_, **about, "collectors": [
            s["actor"] if kind == "service" else f"{s['actor']}/{s['name']}" for s in senders]}

    def two_chains(self, lower, upper, headers):
        holders = [f"{actor}/peer/{peer['name']}" for known in self.known.values() for actor, peer in known.voters().items()
                   if peer["signing_key"] == lower["key"]]
        need(lower["key"] == upper["key"] and holders, "NoContradiction", "not one voter's key")
        low, high = lower["vote"], upper["vote"]
        need(high["height"] - low["height"] == len(headers) <= WINDOW, "NoContradiction", "not about one place")
        ancestor = high["digest"]
        for below, h in enumerate(reversed(headers)):
            need(header_digest(h) == ancestor and h["height"] == high["height"] - below, "Chain")
            ancestor = h["previous"]
        need(ancestor != low["digest"], "NoContradiction", "one chain")
        for one in (lower, upper):
            need(one["vote"]["network"] == self.network, "OtherNetwork", "vote")
            need(verify_ed25519(one["key"], one["signature"], vote_digest(one["vote"])), "Signature", "it does not hold")
        return {"guilty": holders[0], "what": f"endorsed two headers at height {low['height']}",
                "statements": [vote_digest(low).hex(), vote_digest(high).hex()]}

    def evidence(self, evidence):
        tag, both = evidence
        if tag == 0:
            return self.two_chains(**both)
        first, second = both["first"], both["second"]
        a, b = first["statement"], second["statement"]
        same = all(a[f] == b[f] for f in (("term", "height", "previous"), ("incarnation", "sequence"))[tag - 1])
        need(same, "NoContradiction", "not about one place")
        digests, members = [], []
        for one in (first, second):
            s, der = one["statement"], one["certificate"]
            d = object_digest(*(("proposal", PROPOSAL), ("batch", BATCH))[tag - 1], s)
            need(s["network"] == self.network, "OtherNetwork", "statement")
            c = parse(der)
            need(any(issued(der, k.config) for k in self.known.values()), "Certificate", "not issued")
            need(c.role == ("collector" if tag == 2 else "peer"), "NoContradiction", "role")
            check_signature(one["signature"], c, d)
            members.append(c.member)
            digests.append(d)
        need(members[0] == members[1], "NoContradiction", "two members")
        need(digests[0] != digests[1], "NoContradiction", "one statement")
        for s in (a, b):
            m = s["leader" if tag == 1 else "sender"]
            need((m["actor"], ROLES[m["role"][0]], m["name"]) == members[0], "NoContradiction", "names another")
        if tag == 1:
            what = f"proposed two blocks at height {a['height']} in term {a['term']}"
        else:
            what = f"signed two batches with number {a['sequence']} in incarnation {a['incarnation']}"
        return {"guilty": "/".join(members[0]), "what": what, "statements": [d.hex() for d in digests]}


def kind_of(id_):
    """Of what an id is: event.md, Ids."""
    if re.fullmatch(r"[0-9a-f]{64}|[A-Za-z0-9_.-]+/[A-Za-z0-9_.-]+", id_) and len(id_) <= 256:
        return "container"
    if re.fullmatch(r"[a-z0-9]{25}", id_):
        return "service"
    parts = id_.split("/")
    if len(parts) == 3 and parts[1] == "collector" and is_name(parts[0]) and is_name(parts[2]):
        return "collector"
    return None


def history_of(log):
    """Kind, collector and id of a log that is a history."""
    try:
        parts = log.decode().split("/")
    except UnicodeDecodeError:
        raise Fail("File", "not a history") from None
    if parts[0] == "container" and len(parts) in (4, 5):
        who, id_ = parts[1:3], "/".join(parts[3:])
    elif parts[0] == "service" and len(parts) == 3:
        who, id_ = parts[1:2], parts[2]
    elif parts[0] == "collector" and len(parts) == 3:
        who, id_ = parts[1:], f"{parts[1]}/collector/{parts[2]}"
    else:
        raise Fail("File", "not a history")
    need(all(map(is_name, who)) and kind_of(id_) == parts[0], "File", "not a whole id or name")
    return parts[0], "/".join(who), id_


# ---------------------------------------------------------------- files

HEX = re.compile(r"(?:[0-9a-fA-F]{2})*")  # capitals too: the documents leave it open


def unhex(text, size=None):
    if not isinstance(text, str) or not HEX.fullmatch(text) or size not in (None, len(text) // 2):
        raise Unusable("not hexadecimal")
    return bytes.fromhex(text)


def proof_bytes(text):
    """Bytes of a proof or change; what is not hexadecimal is no canonical encoding."""
    need(HEX.fullmatch(text), "Encoding", "not hexadecimal")
    return bytes.fromhex(text)


def unique(pairs):
    d = dict(pairs)
    if len(d) < len(pairs):
        raise Unusable("a field twice")
    return d


def read_json(data):
    try:
        return json.loads(data.decode(), object_pairs_hook=unique, parse_constant=lambda _: 1 / 0)
    except (ValueError, ZeroDivisionError, RecursionError) as e:
        raise Unusable(f"not JSON: {e}") from None


def fields(v, *required, optional=()):
    if not isinstance(v, dict) or not set(required) <= set(v) <= set(required) | set(optional):
        raise Unusable(f"not an object with {required}")
    return v


def number(v, kind):
    low, high = (-2 ** 63, 2 ** 63) if kind.signed else (0, 1 << 8 * kind.n)
    if type(v) is not int or not low <= v < high:
        raise Unusable("not a number of its range")
    return v


def typed(v, kind):
    if not isinstance(v, kind):
        raise Unusable(f"not a {kind}")
    return v


def json_policy(v):
    if v in ("all", "majority", "two_thirds"):
        return {"all": 0, "majority": 1, "two_thirds": 3}[v], {}
    return 2, {"n": number(fields(v, "at_least")["at_least"], U32)}


def json_config(v):
    v = fields(v, "network", "epoch", "actors", "finality", "lifecycle", "limits", "chaincodes", "engine", "next_raft_id",
               optional=("revocations", "executables", "replaced_collectors", "labels"))
    actors = []
    for a in typed(v["actors"], list):
        a = fields(a, "name", "authorities", "peer", "suffrage")
        peer = a["peer"] and fields(a["peer"], "name", "raft_id", "address", "signing_key")
        if a["suffrage"] not in ("nonvoter", "voter", "staging"):
            raise Unusable("suffrage")
        actors.append({
            "name": typed(a["name"], str), "authorities": [unhex(x) for x in typed(a["authorities"], list)],
            "peer": peer and {"name": typed(peer["name"], str), "raft_id": number(peer["raft_id"], U64),
                              "address": typed(peer["address"], str), "signing_key": unhex(peer["signing_key"], 32)},
            "suffrage": (("nonvoter", "voter", "staging").index(a["suffrage"]), {})})
    r = fields(v.get("revocations", {"count": 0, "digest": "00" * 32}), "count", "digest")
    limits = fields(v["limits"], optional=LIMITS)
    engine = fields(v["engine"], "engine", "architecture", "configuration")
    ascending = []
    for name, convert in (("executables", lambda x: unhex(x, 32)), ("labels", lambda x: typed(x, str))):
        ascending.append(sorted({convert(x) for x in typed(v.get(name, []), list)}, key=order))
    return {
        "network": typed(v["network"], str), "epoch": number(v["epoch"], U64), "actors": actors,
        "revocations": {"count": number(r["count"], U64), "digest": unhex(r["digest"], 32)},
        "finality": json_policy(v["finality"]), "lifecycle": json_policy(v["lifecycle"]),
        "limits": {n: number(limits.get(n, d), U64) for n, (d, _, _) in LIMITS.items()},
        "chaincodes": [{"name": typed(c["name"], str), "version": typed(c["version"], str),
                        "digest": unhex(c["digest"], 32)}
                       for c in (fields(c, "name", "version", "digest") for c in typed(v["chaincodes"], list))],
        "engine": {"engine": typed(engine["engine"], str), "architecture": typed(engine["architecture"], str),
                   "configuration": unhex(engine["configuration"], 32)},
        "next_raft_id": number(v["next_raft_id"], U64), "executables": ascending[0],
        "replaced_collectors": [{"component": c["component"] and unhex(c["component"], 32),
                                 "until": number(c["until_nano"], I64)}
                                for c in (fields(c, "component", "until_nano")
                                          for c in typed(v.get("replaced_collectors", []), list))],
        "labels": ascending[1]}


def read_genesis(data):
    """The anchor that a genesis.json gives; Unusable if it is refused."""
    v = fields(read_json(data), "version", "genesis", "approvals")
    if v["version"] != 1 or type(v["version"]) is not int:
        raise Unusable("another version of the genesis")
    g = fields(v["genesis"], "created_nano", "config")
    genesis = {"created_nano": number(g["created_nano"], I64), "config": json_config(g["config"])}
    unusable = why_unusable(genesis["config"])
    if unusable:
        raise Unusable(f"genesis: {unusable}")
    if genesis["config"]["revocations"] != {"count": 0, "digest": bytes(32)}:
        raise Unusable("a genesis revokes nothing")
    if genesis["config"]["epoch"]:
        raise Unusable("a genesis is of epoch 0")
    anchor = Anchor(genesis)
    message = digest("genesis approval", anchor.network)
    approved = set()
    try:
        for a in typed(v["approvals"], list):
            a = fields(a, "certificate", "algorithm", "signature")
            der = unhex(a["certificate"])
            c = parse(der)
            need(c.role == "admin", "Certificate", "no admin")
            check_good(der, anchor.known[0], genesis["created_nano"])
            if a["algorithm"] not in ("ed25519", "ecdsa-p256"):
                raise Unusable("algorithm")
            check_signature({"certificate": c.digest, "algorithm": (("ed25519", "ecdsa-p256").index(a["algorithm"]), {}),
                             "bytes": unhex(a["signature"], 64)}, c, message)
            approved.add(c.actor)
    except Fail as f:
        raise Unusable(f"genesis: an approval: {f}") from None
    if approved != {a["name"] for a in genesis["config"]["actors"]}:
        raise Unusable("genesis: not every actor has approved")
    return anchor


def plain(v):
    """Whether two claims are the same: 1, 1.0 and true are not."""
    return json.dumps(v, sort_keys=True)


KINDS_OF_FILES = {"receipt": RECEIPT, "evidence": EVIDENCE, "checkpoint": FINAL, "history": PAGE, "recordings": PAGE}


def check_file(data, anchor):
    """The claim, if it is proven; else Fail or Unusable."""
    v = fields(read_json(data), "kind", "version", "network", "claim", "proofs", optional=("configurations",))
    if v["version"] != 1 or type(v["version"]) is not int:
        raise Unusable("another version")
    if typed(v["kind"], str) not in KINDS_OF_FILES:
        raise Unusable("another kind")
    network = unhex(v["network"], 32)
    configurations, proofs = ([typed(x, str) for x in typed(v.get(n, []), list)] for n in ("configurations", "proofs"))
    need(network == anchor.network, "File", "of another network")
    for change in [decode(CHANGE, proof_bytes(c)) for c in configurations]:
        anchor.learn(change)
    kind = v["kind"]
    if kind in ("history", "recordings"):
        claim = getattr(anchor, kind)([decode(PAGE, proof_bytes(p)) for p in proofs])
    else:
        need(len(proofs) == 1, "File", "not one proof")
        claim = getattr(anchor, kind)(decode(KINDS_OF_FILES[kind], proof_bytes(proofs[0])))
    need(plain(claim) == plain(v["claim"]), "File", "the claim is another")
    return claim


def check(data, genesis):
    """Exit code, and why."""
    try:
        check_file(data, read_genesis(genesis))
        return 0, "valid"
    except Fail as f:
        return (3, f"undecided: {f}") if f.undecided else (1, f"false: {f}")
    except Unusable as u:
        return 2, f"nothing can be said: {u}"


def main(arguments):
    if len(arguments) != 3 or "--genesis" not in arguments[:2]:
        print(__doc__, file=sys.stderr)
        return 2
    at = arguments.index("--genesis")
    genesis = arguments[at + 1]
    file = (arguments[:at] + arguments[at + 2:])[0]
    try:
        with open(file, "rb") as f, open(genesis, "rb") as g:
            code, why = check(f.read(), g.read())
    except OSError as e:
        code, why = 2, e
    print(why)
    return code


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
