#!/usr/bin/env python3
"""Checks vectors.json against README.md, certificates.md, proofs.md and, with `governance.py`, governance.md. Nothing of
the Rust code is used: it is a verifier in another language. For public test vectors only.

Python's standard library is enough: BLAKE3, Ed25519, ECDSA P-256 and DER are written out here from their specifications.
PyPI's `blake3` and `cryptography` are used where they are installed, for speed. `tests/conformance/audit.py` walks a whole ledger
with what is here.
"""
import datetime
import functools
import hashlib
import json
import pathlib
import re
import struct
import sys

try:
    import blake3 as fast_blake3
except ImportError:
    fast_blake3 = None
try:
    from cryptography.exceptions import InvalidSignature
    from cryptography.hazmat.primitives import hashes
    from cryptography.hazmat.primitives.asymmetric import ec, ed25519 as ed25519_keys
    from cryptography.hazmat.primitives.asymmetric.utils import encode_dss_signature
    fast_signatures = True
except ImportError:
    fast_signatures, InvalidSignature = False, AssertionError

if not __debug__:
    sys.exit("run without -O: assertions are checks here")
SPEC = pathlib.Path(__file__).resolve().parents[2] / "docs/spec"

# --- BLAKE3 in key derivation mode, with output of 32 bytes -------------------------------------------------
IV = [0x6A09E667, 0xBB67AE85, 0x3C6EF372, 0xA54FF53A, 0x510E527F, 0x9B05688C, 0x1F83D9AB, 0x5BE0CD19]
ORDER = [2, 6, 3, 10, 7, 0, 4, 13, 1, 11, 12, 5, 9, 14, 15, 8]
START, END, PARENT, ROOT, CONTEXT, MATERIAL = 1, 2, 4, 8, 32, 64
MASK = 0xFFFFFFFF


def compress(chaining, block, counter, length, flags):
    words = list(struct.unpack("<16I", block.ljust(64, b"\0")))
    v = chaining + IV[:4] + [counter & MASK, counter >> 32, length, flags]

    def mix(a, b, c, d, x, y):
        for word, r1, r2 in ((x, 16, 12), (y, 8, 7)):
            v[a] = (v[a] + v[b] + word) & MASK
            t = v[d] ^ v[a]
            v[d] = (t >> r1 | t << (32 - r1)) & MASK
            v[c] = (v[c] + v[d]) & MASK
            t = v[b] ^ v[c]
            v[b] = (t >> r2 | t << (32 - r2)) & MASK

    for _ in range(7):
        m = words
        mix(0, 4, 8, 12, m[0], m[1])
        mix(1, 5, 9, 13, m[2], m[3])
        mix(2, 6, 10, 14, m[4], m[5])
        mix(3, 7, 11, 15, m[6], m[7])
        mix(0, 5, 10, 15, m[8], m[9])
        mix(1, 6, 11, 12, m[10], m[11])
        mix(2, 7, 8, 13, m[12], m[13])
        mix(3, 4, 9, 14, m[14], m[15])
        words = [words[i] for i in ORDER]
    return [v[i] ^ v[i + 8] for i in range(8)]


def blake3(key, data, flags):
    def chunk(data, counter, last):
        chaining = key
        blocks = [data[i:i + 64] for i in range(0, len(data), 64)] or [b""]
        for i, block in enumerate(blocks):
            final = i == len(blocks) - 1
            f = flags | (START if i == 0 else 0) | (END if final else 0) | (ROOT if final and last else 0)
            chaining = compress(chaining, block, counter, len(block), f)
        return chaining

    def tree(data, counter, root):
        if len(data) <= 1024:
            return chunk(data, counter, root)
        chunks = (len(data) + 1023) // 1024
        left = 1 << ((chunks - 1).bit_length() - 1)
        halves = tree(data[:left * 1024], counter, False) + tree(data[left * 1024:], counter + left, False)
        return compress(key, struct.pack("<16I", *halves), 0, 64, flags | PARENT | (ROOT if root else 0))

    return struct.pack("<8I", *tree(data, 0, True))


KEYS = {}


def digest(kind, data):
    """The hash of `data` as an object of kind `kind`."""
    if fast_blake3:
        return fast_blake3.blake3(data, derive_key_context="event2ledger v1 " + kind).digest()
    if kind not in KEYS:
        KEYS[kind] = list(struct.unpack("<8I", blake3(IV, ("event2ledger v1 " + kind).encode(), CONTEXT)))
    return blake3(KEYS[kind], data, MATERIAL)


# --- Ed25519 (RFC 8032) -------------------------------------------------------------------------------------
P = 2**255 - 19
L = 2**252 + 27742317777372353535851937790883648493
D = -121665 * pow(121666, P - 2, P) % P


def ed_add(a, b):
    (x1, y1), (x2, y2) = a, b
    t = D * x1 * x2 * y1 * y2 % P
    x = (x1 * y2 + x2 * y1) * pow(1 + t, -1, P) % P
    return x, (y1 * y2 + x1 * x2) * pow(1 - t, -1, P) % P


def ed_times(n, point):
    result = (0, 1)
    while n:
        if n & 1:
            result = ed_add(result, point)
        point, n = ed_add(point, point), n >> 1
    return result


def ed_point(data):
    y = int.from_bytes(data, "little")
    sign, y = y >> 255, y & (2**255 - 1)
    assert y < P, "a coordinate that is not reduced"
    square = (y * y - 1) * pow(D * y * y + 1, P - 2, P) % P
    x = pow(square, (P + 3) // 8, P)
    if (x * x - square) % P:
        x = x * pow(2, (P - 1) // 4, P) % P
    assert (x * x - square) % P == 0, "not a point of the curve"
    return (P - x if x & 1 != sign else x), y


@functools.cache
def ed25519(public, message, signature):
    small = lambda point: ed_times(8, point) == (0, 1)
    try:
        key, r = ed_point(public), ed_point(signature[:32])
        s = int.from_bytes(signature[32:], "little")
        if len(signature) != 64 or s >= L or small(key) or small(r):
            return False
        if fast_signatures:
            ed25519_keys.Ed25519PublicKey.from_public_bytes(public).verify(signature, message)
            return True
    except (AssertionError, InvalidSignature):
        return False
    base = ed_point((4 * pow(5, P - 2, P) % P).to_bytes(32, "little"))
    k = int.from_bytes(hashlib.sha512(signature[:32] + public + message).digest(), "little") % L
    return ed_times(s, base) == ed_add(r, ed_times(k, key))


# --- ECDSA P-256 with SHA-256, low s (FIPS 186-5) -----------------------------------------------------------
Q = 2**256 - 2**224 + 2**192 + 2**96 - 1
N = 0xFFFFFFFF00000000FFFFFFFFFFFFFFFFBCE6FAADA7179E84F3B9CAC2FC632551
G = (0x6B17D1F2E12C4247F8BCE6E563A440F277037D812DEB33A0F4A13945D898C296,
     0x4FE342E2FE1A7F9B8EE7EB4A7C0F9E162BCE33576B315ECECBB6406837BF51F5)


def p256_add(a, b):
    if a is None or b is None:
        return a or b
    if a[0] == b[0] and (a[1] + b[1]) % Q == 0:
        return None
    slope = ((3 * a[0] * a[0] - 3) * pow(2 * a[1], -1, Q) if a == b else (b[1] - a[1]) * pow(b[0] - a[0], -1, Q)) % Q
    x = (slope * slope - a[0] - b[0]) % Q
    return x, (slope * (a[0] - x) - a[1]) % Q


def p256_times(n, point):
    result = None
    while n:
        if n & 1:
            result = p256_add(result, point)
        point, n = p256_add(point, point), n >> 1
    return result


@functools.cache
def p256(public, message, r, s):
    key = int.from_bytes(public[1:33], "big"), int.from_bytes(public[33:], "big")
    if not (0 < r < N and 0 < s < N):
        return False
    if fast_signatures:
        point = ec.EllipticCurvePublicNumbers(*key, ec.SECP256R1()).public_key()
        try:
            point.verify(encode_dss_signature(r, s), message, ec.ECDSA(hashes.SHA256()))
            return True
        except InvalidSignature:
            return False
    e, w = int.from_bytes(hashlib.sha256(message).digest(), "big"), pow(s, -1, N)
    point = p256_add(p256_times(e * w % N, G), p256_times(r * w % N, key))
    return point is not None and point[0] % N == r


def signature_holds(algorithm, public, message, signature):
    """Whether a signature of 64 bytes holds: 0 Ed25519, 1 ECDSA P-256, of which one form alone is taken."""
    if algorithm == 0:
        return ed25519(public, message, signature)
    r, s = int.from_bytes(signature[:32], "big"), int.from_bytes(signature[32:], "big")
    return s <= N // 2 and p256(public, message, r, s)


# --- The encoding: a version byte, then Borsh ---------------------------------------------------------------
class Reader:
    def __init__(self, data):
        self.data, self.at = data, 0

    def take(self, count):
        assert self.at + count <= len(self.data), "truncated"
        self.at += count
        return self.data[self.at - count:self.at]

    def number(self, size, signed=False):
        return int.from_bytes(self.take(size), "little", signed=signed)

    def u8(self): return self.number(1)
    def u32(self): return self.number(4)
    def u64(self): return self.number(8)
    def i64(self): return self.number(8, True)
    def hash(self): return self.take(32)
    def data_(self): return self.take(self.u32())
    def text(self): return self.data_().decode()
    def list(self, item): return [item() for _ in range(self.u32())]

    def option(self, item):
        return item() if self.tag(2) else None

    def member(self):
        return self.text(), self.tag(len(ROLES)), self.text()

    def tag(self, count):
        tag = self.u8()
        assert tag < count, "unknown tag"
        return tag

    def signature(self):
        return self.hash(), self.tag(2), self.take(64)

    def call(self):
        return self.text(), self.text(), self.data_()

    def span(self, item):
        """An item, and the bytes it takes."""
        start = self.at
        value = item()
        return value, self.data[start:self.at]

    def batch_header(self):
        return dict(network=self.hash(), sender=self.span(self.member), incarnation=self.u64(), sequence=self.u64(),
                    previous=self.hash(), created=self.i64(), count=self.u32(), calls_root=self.hash(),
                    component=self.option(self.hash), executable=self.hash())

    def request_header(self):
        return dict(network=self.hash(), epoch=self.u64(), sender=self.span(self.member), nonce=self.take(16),
                    expires=self.u64(), call=self.hash())

    def batch(self):
        return self.span(self.batch_header), self.list(self.call), self.span(self.signature)

    def request(self):
        return self.span(self.request_header), self.call(), self.span(self.signature)

    def envelope(self):
        kind = self.tag(2)
        return kind, (self.request() if kind else self.batch())

    def packed_envelope(self):
        """The canonical bytes of the envelope."""
        kind = self.tag(2)
        statement = self.span((self.batch_header, self.request_header)[kind])[1]
        signature = self.span(self.signature)[1]
        groups = self.list(lambda: (self.u32(), lz4(self.u32(), self.data_())))
        count, calls = sum(count for count, _ in groups), b"".join(calls for _, calls in groups)
        assert not kind or count == 1, "a request has one call"
        return b"\1" + bytes([kind]) + statement + (b"" if kind else struct.pack("<I", count)) + calls + signature

    def proposal_header(self):
        return dict(network=self.hash(), leader=self.member(), term=self.u64(), raft_index=self.u64(),
                    height=self.u64(), previous=self.hash(), time=self.i64(), certificates_root=self.hash(),
                    envelopes_root=self.hash(), envelopes=self.u32())

    def proposal(self):
        return (self.span(self.proposal_header), self.list(self.data_), self.list(self.envelope),
                self.signature())

    def result(self):
        identity, code = self.hash(), self.u8()
        assert code in CODES, "unknown code"
        return identity, code, self.u64(), self.data_()

    def header(self):
        return dict(network=self.hash(), height=self.u64(), previous=self.hash(), proposal=self.hash(),
                    transactions_root=self.hash(), transactions=self.u32(), state_root=self.hash(), config_root=self.hash(),
                    next_config_root=self.hash(), time=self.i64(), raft_index=self.u64())

    def block(self):
        return self.span(self.header), self.proposal(), self.list(lambda: self.span(self.result))

    def map(self, value):
        pairs = self.list(lambda: (self.text(), value()))
        keys = [key.encode() for key, _ in pairs]
        assert keys == sorted(set(keys)), "keys must be strictly ascending"
        return dict(pairs)

    def facts(self):
        return dict(image_digest=self.option(self.text), started=self.option(self.i64),
                    finished=self.option(self.i64), exit_code=self.option(self.i64),
                    oom_killed=self.option(self.u8), resources=self.option(self.resources))

    def resources(self):
        number = lambda: self.option(self.i64)
        return dict(nano_cpus=number(), cpu_quota=number(), cpu_period=number(), cpu_shares=number(),
                    cpuset_cpus=self.option(self.text), memory=number(), memory_reservation=number(),
                    requested_nano_cpus=number(), requested_memory=number())

    def event(self):
        return dict(kind=self.u8(), action=self.text(), actor_id=self.text(), attributes=self.map(self.text),
                    scope=self.text(), time=self.i64(), time_nano=self.i64(), received=self.i64(),
                    sequence=self.u64(), observation=self.u8(), facts=self.option(self.facts))

    # What proofs.md adds.
    def inclusion(self):
        return dict(index=self.u32(), count=self.u32(), path=self.list(self.hash))

    def vote(self):
        return dict(network=self.hash(), height=self.u64(), of=self.hash())

    def signed_vote(self):
        return dict(vote=self.span(self.vote), key=self.take(32), signature=self.take(64))

    def headers(self):
        return self.list(lambda: self.span(self.header))

    def final_header(self):
        return dict(header=self.span(self.header), descendants=self.headers(), signatures=self.map(lambda: self.take(64)))

    def statement(self):
        kind = self.tag(2)
        return kind, self.span(self.request_header if kind else self.batch_header)

    def receipt(self):
        subject = lambda: None if self.tag(2) else (self.call(), self.option(self.inclusion))
        return dict(statement=self.statement(), signature=self.span(self.signature), certificate=self.data_(),
                    subject=subject(), result=self.span(self.result), path=self.inclusion(), finality=self.final_header())

    def log_head(self):
        return dict(length=self.u64(), peaks=self.list(self.hash))

    def provenance(self):
        return self.hash(), self.member(), self.u64(), self.u32(), self.i64()

    def log_page(self):
        return dict(chaincode=self.text(), log=self.data_(), head=self.span(self.log_head),
                    siblings=self.list(self.hash), other=self.option(lambda: (self.hash(), self.hash())),
                    start=self.u64(), entries=self.list(lambda: (self.span(self.provenance)[1], self.data_())),
                    beside=self.list(self.hash), finality=self.final_header())

    def sender_head(self):
        head = lambda: dict(incarnation=self.u64(), sequence=self.u64(), batch=self.hash(), failed=self.u64())
        return dict(sender=self.member(), head=self.span(head), siblings=self.list(self.hash),
                    other=self.option(lambda: (self.hash(), self.hash())), finality=self.final_header())

    def ancestry(self):
        run = lambda: dict(start=self.u64(), headers=self.list(self.hash), beside=self.list(self.hash))
        return dict(head=self.span(self.log_head), siblings=self.list(self.hash),
                    other=self.option(lambda: (self.hash(), self.hash())), runs=self.list(run),
                    finality=self.final_header())

    def config(self):
        """A configuration, its fields as genesis.json names them."""
        text = self.text
        peer = lambda: dict(name=text(), raft_id=self.u64(), address=text(), signing_key=self.take(32).hex())
        actor = lambda: dict(name=text(), authorities=[der.hex() for der in self.list(self.data_)],
                             peer=self.option(peer), suffrage=SUFFRAGE[self.tag(3)])
        return dict(network=text(), epoch=self.u64(), actors=self.list(actor), revocations=self.revocations(),
                    finality=self.policy(), lifecycle=self.policy(), limits=self.limits(), chaincodes=self.list(self.chaincode),
                    engine=dict(engine=text(), architecture=text(), configuration=self.hash().hex()),
                    next_raft_id=self.u64(), executables=self.digests(),
                    replaced_collectors=self.list(self.replaced_collector), labels=self.labels())

    def revocations(self):
        return dict(count=self.u64(), digest=self.hash().hex())

    def replaced_collector(self):
        return dict(component=self.option(lambda: self.hash().hex()), until_nano=self.i64())

    def labels(self):
        """A set of keys of labels."""
        keys = self.list(self.text)
        assert [key.encode() for key in keys] == sorted({key.encode() for key in keys}), "not in strictly ascending order"
        return keys

    def digests(self):
        """A set of digests, in hexadecimal."""
        digests = self.list(self.hash)
        assert digests == sorted(set(digests)), "not in strictly ascending order"
        return [value.hex() for value in digests]

    def policy(self):
        name = POLICIES[self.tag(4)]
        return dict(at_least=self.u32()) if name == "at_least" else name

    def limits(self):
        return {name: self.u64() for name, _, _ in LIMITS}

    def chaincode(self):
        return dict(name=self.text(), version=self.text(), digest=self.hash().hex())

    def config_change(self):
        return dict(config=self.config(), revoked=self.list(self.hash), finality=self.final_header(),
                    resume=self.option(self.proposal))

    def evidence(self):
        kind = self.tag(3)
        if kind == 0:
            return kind, self.signed_vote(), self.signed_vote(), self.headers()
        statement = self.proposal_header if kind == 1 else self.batch_header
        signed = lambda: (self.span(statement), self.signature(), self.data_())
        return kind, signed(), signed()


CODE_NAMES = {name: int(number) for number, name in re.findall(
    r"^\| (\d+) \| `(\w+)`", (SPEC / "validation-codes.md").read_text(), re.M)}
CODES = set(CODE_NAMES.values())


def lz4(length, data):
    """Unpacks an LZ4 block that comes to so many bytes."""
    out, at = bytearray(), 0

    def more(number):
        nonlocal at
        while number >= 15:
            at += 1
            number += data[at - 1]
            if data[at - 1] < 255:
                break
        return number

    while True:
        token, at = data[at], at + 1
        literals = more(token >> 4)
        out += data[at:at + literals]
        at += literals
        if at >= len(data):
            break
        offset, at = int.from_bytes(data[at:at + 2], "little"), at + 2
        assert 0 < offset <= len(out), "no such place"
        for _ in range(more(token & 15) + 4):
            out.append(out[-offset])
    assert len(out) == length, "not the length it says"
    return bytes(out)


def decode(data, item):
    reader = Reader(data)
    assert reader.u8() == 1, "unknown version"
    value = item(reader) if callable(item) else getattr(reader, item)()
    assert reader.at == len(data), "trailing bytes"
    return value


# --- Trees --------------------------------------------------------------------------------------------------
def merkle(leaves):
    if not leaves:
        return digest("merkle empty", b"")
    if len(leaves) == 1:
        return leaves[0]
    left = 1 << ((len(leaves) - 1).bit_length() - 1)
    return digest("merkle node", merkle(leaves[:left]) + merkle(leaves[left:]))


def climb(leaf, index, count, path):
    """The root to which an inclusion proof leads; `path` is read from its end."""
    if count == 1:
        assert not path, "the path is too long"
        return leaf
    left = 1 << ((count - 1).bit_length() - 1)
    if index < left:
        return digest("merkle node", climb(leaf, index, left, path[:-1]) + path[-1])
    return digest("merkle node", path[-1] + climb(leaf, index - left, count - left, path[:-1]))


def map_root(leaves, depth=0):
    """`leaves`: pairs of a hashed key and the digest of its value."""
    if not leaves:
        return bytes(32)
    if len(leaves) == 1:
        return digest("map leaf", leaves[0][0] + leaves[0][1])
    bit = lambda key: key[depth // 8] >> (7 - depth % 8) & 1
    halves = [[leaf for leaf in leaves if bit(leaf[0]) == side] for side in (0, 1)]
    return digest("map node", map_root(halves[0], depth + 1) + map_root(halves[1], depth + 1))


def state_key(prefix, scope, rest):
    return bytes([prefix, len(scope)]) + scope + rest


# --- Certificates (certificates.md) -------------------------------------------------------------------------
class Failure(Exception):
    """Why a proof does not hold: a name from the table in proofs.md."""


ROLES = ("peer", "collector", "admin", "client", "auditor", "finance")
SUFFRAGE = ("nonvoter", "voter", "staging")
POLICIES = ("all", "majority", "at_least", "two_thirds")
WINDOW = 64
NAME = re.compile("[a-z0-9][a-z0-9-]{0,62}")
LABEL = re.compile("[!-<>-~]{1,128}")


def check(holds, failure):
    if not holds:
        raise Failure(failure)


class Der:
    """DER values that stand one after the other."""

    def __init__(self, data):
        self.rest = data

    def next(self):
        """Tag, contents, and all bytes of the next value."""
        data = self.rest
        assert len(data) >= 2 and data[0] & 31 != 31, "no value"
        header = {0x81: 3, 0x82: 4}.get(data[1], 2)
        length = data[1] if header == 2 else int.from_bytes(data[2:header], "big")
        assert {2: 0, 3: 0x80, 4: 0x100}[header] <= length < {2: 0x80, 3: 0x100, 4: 0x10000}[header], "not the shortest"
        assert len(data) >= header + length, "truncated"
        self.rest = data[header + length:]
        return data[0], data[header:header + length], data[:header + length]

    def expect(self, tag):
        found, contents, _ = self.next()
        assert found == tag, "another type"
        return contents

    def is_next(self, tag):
        return self.rest[:1] == bytes([tag])

    def end(self):
        assert not self.rest, "something is left"

    def each(self, tag):
        while self.rest:
            yield Der(self.expect(tag))


def only(data, tag):
    """The values in the only value of these bytes."""
    der = Der(data)
    contents = der.expect(tag)
    der.end()
    return Der(contents)


ALGORITHMS = {bytes.fromhex("06032b6570"): 0, bytes.fromhex("06082a8648ce3d040302"): 1}
KEYS_OF = ((0, bytes.fromhex("300506032b6570032100"), 32),
           (1, bytes.fromhex("301306072a8648ce3d020106082a8648ce3d030107034200"), 65))
COMMON_NAME, CLIENT_AUTH = bytes.fromhex("550403"), bytes.fromhex("2b06010505070302")
KEY_USAGE, NAMES, BASIC, NAME_CONSTRAINTS, USAGES = (bytes.fromhex("551d" + last) for last in ("0f", "11", "13", "1e", "25"))


def moment(der):
    tag, text, _ = der.next()
    digits, zone = text[:-1].decode("ascii"), text[-1:]
    assert zone == b"Z" and digits.isdigit() and len(digits) == {0x17: 12, 0x18: 14}[tag], "no time"
    if tag == 0x17:
        digits = ("20" if digits < "5" else "19") + digits
    found = datetime.datetime.strptime(digits, "%Y%m%d%H%M%S").replace(tzinfo=datetime.timezone.utc)
    assert found.year >= 1970 and digits[12:] < "60", "no time"
    return int(found.timestamp())


class X509:
    """A certificate of the only form that is taken: a member's or an authority's."""

    def __init__(self, data):
        assert len(data) <= 8192
        outer = only(data, 0x30)
        _, signed, self.signed = outer.next()
        assert self.signed[0] == 0x30
        algorithm, signature = outer.expect(0x30), outer.expect(3)
        outer.end()
        assert signature[0] == 0
        self.algorithm, self.signature = ALGORITHMS[algorithm], signature[1:]
        fields = Der(signed)
        assert fields.expect(0xA0) == bytes([2, 1, 2])
        fields.expect(2)
        assert fields.expect(0x30) == algorithm
        self.issuer, validity, self.subject, info = (fields.expect(0x30) for _ in range(4))
        times = Der(validity)
        self.first, self.last = moment(times), moment(times)
        times.end()
        assert self.first <= self.last
        keys = [(kind, info[len(begin):]) for kind, begin, length in KEYS_OF
                if info.startswith(begin) and len(info) == len(begin) + length]
        self.key = next((key for key in keys if key[0] == 0 or is_point(key[1])), None)
        extensions = only(fields.expect(0xA3), 0x30)
        fields.end()
        self.extensions, self.critical = {}, set()
        for extension in extensions.each(0x30):
            name = extension.expect(6)
            assert name not in self.extensions
            if extension.is_next(1):
                assert extension.expect(1) == b"\xff"
                self.critical.add(name)
            self.extensions[name] = extension.expect(4)
            extension.end()

    def common_name(self):
        found = []
        for part in Der(self.subject).each(0x31):
            for attribute in part.each(0x30):
                name, (tag, value, _) = attribute.expect(6), attribute.next()
                attribute.end()
                if name == COMMON_NAME:
                    assert tag in (0x0C, 0x13)
                    found.append(value)
        assert len(found) == 1
        return found[0]

    def uris(self):
        names, found = only(self.extensions.get(NAMES, b"\x30\0"), 0x30), []
        while names.rest:
            tag, value, _ = names.next()
            found += [value] if tag == 0x86 else []
        return found

    def check_member(self):
        assert self.key and self.critical <= {KEY_USAGE, NAMES, BASIC, USAGES}
        assert self.extensions.get(BASIC) in (None, bytes.fromhex("3000"), bytes.fromhex("3003010100"))
        if USAGES in self.extensions:
            usages, found = only(self.extensions[USAGES], 0x30), []
            while usages.rest:
                found.append(usages.expect(6))
            assert CLIENT_AUTH in found

    def check_authority(self):
        constraints = only(self.extensions[BASIC], 0x30)
        assert self.key and constraints.expect(1) == b"\xff" and NAME_CONSTRAINTS not in self.extensions

    def is_issued_by(self, authority):
        algorithm, key = authority.key
        if self.issuer != authority.subject or self.algorithm != algorithm:
            return False
        if algorithm == 0:
            return ed25519(key, self.signed, self.signature)
        try:
            numbers = only(self.signature, 0x30)
            r, s = numbers.expect(2), numbers.expect(2)
            numbers.end()
            assert all(part and part[0] < 0x80 and (part[0] or part[1:] and part[1] >= 0x80) for part in (r, s))
        except AssertionError:
            return False
        return p256(key, self.signed, int.from_bytes(r, "big"), int.from_bytes(s, "big"))


def is_point(key):
    x, y = int.from_bytes(key[1:33], "big"), int.from_bytes(key[33:], "big")
    b = 0x5AC635D8AA3A93E7B3EBBD55769886BC651D06B0CC53B0F63BCE3C3E27D2604B
    return key[0] == 4 and x < Q and y < Q and (y * y - x * x * x + 3 * x - b) % Q == 0


COLLECTORS_ONLY = bytes.fromhex("060355040b0c0f") + b"collectors only"


@functools.cache
def authority(der):
    """An actor's authority; raises what assertions raise."""
    found = X509(der)
    found.check_authority()
    return found


class Certificate:
    """A member's certificate."""

    def __init__(self, der):
        try:
            self.parse(der)
        except (AssertionError, LookupError, ValueError) as error:
            raise Failure("Certificate") from error

    def parse(self, der):
        self.x509, self.digest = X509(der), digest("certificate", der)
        self.x509.check_member()
        uri, = self.x509.uris()
        uri = uri.decode("ascii")
        assert uri.startswith("spiffe://")
        self.network, actor, role, name = uri.removeprefix("spiffe://").split("/")
        assert all(NAME.fullmatch(part) for part in (self.network, actor, name))
        self.member = actor, ROLES.index(role), name
        assert self.x509.common_name() == name.encode()
        self.algorithm, self.key = self.x509.key
        self.key_digest = digest("public key", bytes([self.algorithm]) + self.key)

    def is_revoked(self, config):
        return self.key_digest.hex() in config.get("revoked", ())

    def check_trusted(self, config):
        check(self.network == config["network"] and not self.is_revoked(config), "Certificate")
        self.check_issued(config)

    def check_good(self, config, nano):
        self.check_trusted(config)
        check(self.x509.first <= nano // 10**9 <= self.x509.last, "Certificate")

    def check_issued(self, config):
        check(self.network == config["network"], "Certificate")
        actors = [actor for actor in config["actors"] if actor["name"] == self.member[0]]
        check(actors and any(self.is_issued_by(authority(bytes.fromhex(der))) for der in actors[0]["authorities"]), "Certificate")

    def is_issued_by(self, issuer):
        may_issue = ROLES[self.member[1]] == "collector" or COLLECTORS_ONLY not in issuer.subject
        return may_issue and self.x509.is_issued_by(issuer)

    def check_issued_ever(self, anchor):
        """Under any configuration that is known."""
        for in_force in anchor.versions:
            try:
                return self.check_issued(in_force.config)
            except Failure:
                continue
        raise Failure("Certificate")

    def check_signature(self, signature, statement):
        named, algorithm, data = signature
        check(named == self.digest and algorithm == self.algorithm, "Signature")
        check(signature_holds(algorithm, self.key, statement, data), "Signature")


# --- Configurations (README.md, "Configuration and genesis"; fields as genesis.json names them) -------------
def data_(value): return struct.pack("<I", len(value)) + value
def text_(value): return data_(value.encode())
def list_(values): return struct.pack("<I", len(values)) + b"".join(values)


def encode_policy(value):
    if isinstance(value, str):
        return bytes([POLICIES.index(value)])
    return b"\2" + struct.pack("<I", value["at_least"])


def encode_peer(value):
    if not value:
        return b"\0"
    return (b"\1" + text_(value["name"]) + struct.pack("<Q", value["raft_id"]) + text_(value["address"])
            + bytes.fromhex(value["signing_key"]))


def encode_authorities(value): return list_([data_(bytes.fromhex(der)) for der in value])


def encode_actor(value):
    return (text_(value["name"]) + encode_authorities(value["authorities"]) + encode_peer(value["peer"])
            + bytes([SUFFRAGE.index(value["suffrage"])]))


def encode_limits(value): return b"".join(struct.pack("<Q", value[name]) for name, _, _ in LIMITS)


def encode_chaincode(value):
    return text_(value["name"]) + text_(value["version"]) + bytes.fromhex(value["digest"])


def encode_engine(value):
    return text_(value["engine"]) + text_(value["architecture"]) + bytes.fromhex(value["configuration"])


NONE_REVOKED = dict(count=0, digest=bytes(32).hex())


def encode_revocations(value): return struct.pack("<Q", value["count"]) + bytes.fromhex(value["digest"])


def with_revoked(revocations, key):
    """What a configuration says of revoked keys after one more."""
    both = bytes.fromhex(revocations["digest"]) + key
    return dict(count=revocations["count"] + 1, digest=digest("revocation", both).hex())


def encode_config(config):
    """The encoding of a configuration, without its version byte: its parts, in their order."""
    return b"".join((
        text_(config["network"]),
        struct.pack("<Q", config["epoch"]),
        list_([encode_actor(value) for value in config["actors"]]),
        encode_revocations(config.get("revocations", NONE_REVOKED)),
        encode_policy(config["finality"]),
        encode_policy(config["lifecycle"]),
        encode_limits(config["limits"]),
        list_([encode_chaincode(value) for value in config["chaincodes"]]),
        encode_engine(config["engine"]),
        struct.pack("<Q", config["next_raft_id"]),
        list_(sorted(bytes.fromhex(value) for value in config.get("executables", []))),
        list_([encode_replaced_collector(value) for value in config.get("replaced_collectors", [])]),
        encode_labels(config),
    ))


def encode_labels(config): return list_([text_(key) for key in sorted(config.get("labels", []))])


def encode_replaced_collector(value):
    component = value["component"]
    return (b"\0" if component is None else b"\1" + bytes.fromhex(component)) + struct.pack("<q", value["until_nano"])


class ConfigVersion:
    """A configuration that is usable, the first height that it is in force at, and what follows from it. Another raises
    AssertionError. Beside its own fields the configuration has `revoked`: the keys that are revoked, in order."""

    def __init__(self, config, start=0):
        self.config, self.start = config, start
        self.check()
        self.encoding = encode_config(config)
        self.root = digest("config", b"\1" + self.encoding)

    def check(self):
        config = self.config
        actors, chaincodes = config["actors"], config["chaincodes"]
        peers = [actor["peer"] for actor in actors if actor["peer"]]
        for name in [config["network"], *(part["name"] for part in actors + chaincodes + peers)]:
            assert NAME.fullmatch(name), name
        for names in ([part["name"] for part in group] for group in (actors, chaincodes)):
            assert names == sorted(set(names)), "not in order"
        assert all(1 <= len(actor["authorities"]) <= 8 for actor in actors)
        for der in (der for actor in actors for der in actor["authorities"]):
            try:
                authority(bytes.fromhex(der))
            except (LookupError, ValueError) as error:
                raise AssertionError("no authority") from error
        assert len({peer["raft_id"] for peer in peers}) == len(peers)
        assert len({bytes.fromhex(peer["signing_key"]) for peer in peers}) == len(peers)
        assert all(peer["raft_id"] < config["next_raft_id"] for peer in peers)
        assert all(actor["peer"] or actor["suffrage"] == "nonvoter" for actor in actors)
        self.voters = {actor["name"]: actor["peer"]["name"] for actor in actors if actor["suffrage"] == "voter"}
        self.keys = {actor["name"]: bytes.fromhex(actor["peer"]["signing_key"]) for actor in actors if actor["name"] in self.voters}
        assert isinstance(config["finality"], str), "finality is no number"
        self.required, self.approvals = (self.policy(config[policy]) for policy in ("finality", "lifecycle"))
        for required in (self.required, self.approvals):
            assert 1 <= required <= len(self.voters)
        for name, low, high in LIMITS:
            assert low <= config["limits"][name] <= high, name
        labels = config.get("labels", [])
        assert len(labels) <= 32 and all(LABEL.fullmatch(key) for key in labels), "a label's key"

    def policy(self, policy):
        return self.of(len(self.voters), policy)

    @staticmethod
    def of(voters, policy):
        named = {"all": voters, "majority": voters // 2 + 1, "two_thirds": (2 * voters + 2) // 3}
        return max(named[policy] if isinstance(policy, str) else policy["at_least"], 1)

    def required_of(self, voters):
        """Approvals that so many voters need."""
        return self.of(voters, self.config["lifecycle"])


# --- Proofs (proofs.md) -------------------------------------------------------------------------------------
class Anchor:
    """What a verifier takes from genesis.json, and the changes of the configuration that it has seen since."""

    def __init__(self, file):
        first = ConfigVersion(file["genesis"]["config"])
        assert first.config.get("revocations", NONE_REVOKED) == NONE_REVOKED, "a genesis revokes nothing"
        assert first.config["epoch"] == 0, "a genesis begins the first epoch"
        self.versions = [first]
        created = file["genesis"]["created_nano"]
        self.network = digest("genesis", b"\1" + struct.pack("<q", created) + first.encoding)
        config = digest("map key", state_key(0, b"config", b"")), digest("value", b"\1" + first.encoding)
        # The encoding of block 0's header.
        self.header = (self.network + struct.pack("<Q", 0) + bytes(32) + self.network + merkle([]) + struct.pack("<I", 0)
                       + map_root([config]) + 2 * first.root + struct.pack("<qQ", created, 0))
        approval, approved = digest("genesis approval", self.network), set()
        for given in file["approvals"]:
            found = Certificate(bytes.fromhex(given["certificate"]))
            check(found.member[1] == ROLES.index("admin"), "Endorsement")
            found.check_good(first.config, created)
            algorithm = ["ed25519", "ecdsa-p256"].index(given["algorithm"])
            found.check_signature((found.digest, algorithm, bytes.fromhex(given["signature"])), approval)
            approved.add(found.member[0])
        assert approved == {actor["name"] for actor in first.config["actors"]}, "an approval is missing"

    def at(self, height):
        """The configuration that a height is executed under, as far as is known."""
        return next(in_force for in_force in reversed(self.versions) if in_force.start <= height)

    def resumes_at(self, height):
        return self.at(height).config["epoch"] < self.at(height + 1).config["epoch"]

    def learn(self, version, before):
        """Takes the configuration that follows `before`, or one that is known. A higher epoch replaces what followed before."""
        if version.config["epoch"] > self.versions[-1].config["epoch"]:
            del self.versions[self.versions.index(before) + 1:]
        if before is self.versions[-1]:
            self.versions.append(version)
        known = self.at(version.start)
        check((known.start, known.root) == (version.start, version.root), "Inconsistent")


LIMITS = [(name, int(low.replace(",", "")), int(high.replace(",", ""))) for name, low, high in re.findall(
    r"^\| (\w+) \| [\d,]+ \| ([\d,]+) \| ([\d,]+) \|$", (SPEC / "README.md").read_text(), re.M)]
assert len(LIMITS) == 9
FIXED = {name: int(value.replace(",", "")) for name, value in re.findall(r"^\| ([a-z_]+) \| ([\d,]+) \|$", (SPEC / "README.md").read_text(), re.M)}


def bounds(config):
    """The agreed limits, with the fixed and the derived bounds."""
    writes = config["limits"]["migration_writes"]
    return dict(FIXED, **config["limits"], migration_write_bytes=256 * writes, preparation_steps=max(writes // 10, 100))


def follows(header, below):
    """`below` comes with its bytes."""
    below, encoded = below
    return (header["network"] == below["network"] and header["previous"] == digest("header", b"\1" + encoded)
            and header["config_root"] == below["next_config_root"]
            and header["height"] == below["height"] + 1 and header["time"] >= below["time"])


def check_quorum(proof, version):
    certified, encoded = [proof["header"], *proof["descendants"]][-1]
    vote = certified["network"] + struct.pack("<Q", certified["height"]) + digest("header", b"\1" + encoded)
    for actor, signature in proof["signatures"].items():
        check(actor in version.keys and ed25519(version.keys[actor], digest("endorsement", b"\1" + vote), signature), "Endorsement")
    check(len(proof["signatures"]) >= version.required, "TooFewEndorsements")


def verify_final_header(proof, anchor):
    chain = [proof["header"], *proof["descendants"]]
    (first, encoded), top = chain[0], chain[-1][0]["height"]
    check(first["network"] == anchor.network, "OtherNetwork")
    check(all(follows(header, below) for below, (header, _) in zip(chain, chain[1:])), "Chain")
    window = chain[:-1] if anchor.resumes_at(top) else chain
    check(len(window) <= WINDOW and all(header["config_root"] == first["config_root"] for header, _ in window), "Chain")
    for header, _ in chain:
        height = header["height"]
        check(header["config_root"] == anchor.at(height).root, "Configuration")
        check(not anchor.resumes_at(height) or header["next_config_root"] == anchor.at(height + 1).root, "Configuration")
    signers = anchor.at(top + anchor.resumes_at(top))
    is_genesis = encoded == anchor.header and not proof["descendants"] and not proof["signatures"]
    if not is_genesis:
        check_quorum(proof, signers)
    return first, dict(height=first["height"], digest=digest("header", b"\1" + encoded).hex(),
                       endorsed_by=list(signers.voters if is_genesis else proof["signatures"]), voters=len(signers.voters))


def check_inclusion(proof, leaf, count, root):
    try:
        found = climb(leaf, proof["index"], proof["count"], proof["path"])
    except (AssertionError, IndexError) as error:
        raise Failure("NotIncluded") from error
    check(proof["index"] < proof["count"] == count and found == root, "NotIncluded")


def call_digest(call):
    text = lambda value: struct.pack("<I", len(value.encode())) + value.encode()
    return digest("call", text(call[0]) + text(call[1]) + digest("value", call[2]))


def verify_receipt(proof, anchor):
    header, block = verify_final_header(proof["finality"], anchor)
    request, (statement, encoded) = proof["statement"]
    signed, sender = digest("request" if request else "batch", b"\1" + encoded), statement["sender"]
    envelope = digest("envelope", signed + proof["signature"][1])
    (identity, code, _, _), result = proof["result"]
    number = 0
    if proof["subject"]:
        call, path = proof["subject"]
        check(bool(path) != bool(request), "Inconsistent")
        number = path["index"] if path else 0
    leaf = digest("transaction", envelope + struct.pack("<I", number) + result)
    check_inclusion(proof["path"], leaf, header["transactions"], header["transactions_root"])
    if proof["subject"]:
        if request:
            check(statement["call"] == call_digest(call), "NotIncluded")
            place = statement["nonce"]
        else:
            check_inclusion(path, call_digest(call), statement["count"], statement["calls_root"])
            place = struct.pack("<QQI", statement["incarnation"], statement["sequence"], number)
        check(identity == digest("transaction id", statement["network"] + sender[1] + place), "Inconsistent")
        check(statement["network"] == anchor.network, "OtherNetwork")
        signer = Certificate(proof["certificate"])
        check(signer.member == sender[0], "Inconsistent")
        signer.check_good(anchor.at(header["height"]).config, header["time"])
        signer.check_signature(proof["signature"][0], signed)
    else:
        check(identity == envelope and code != 0, "Inconsistent")
        der = proof["certificate"]
        check(not der or digest("certificate", der) == proof["signature"][0][0], "Inconsistent")
    actor, role, name = sender[0]
    call = [call[0], call[1], call[2].hex()] if proof["subject"] else None
    return dict(transaction=identity.hex(), index=proof["path"]["index"], code=code,
                sender=f"{actor}/{ROLES[role]}/{name}", call=call, block=block)


def map_proof_holds(proof, root, key, value):
    siblings, other = proof["siblings"], proof["other"]
    bit = lambda of, depth: of[depth // 8] >> (7 - depth % 8) & 1
    if len(siblings) > 256 or (value and other):
        return False
    found = digest("map leaf", key + value) if value else bytes(32)
    if other:
        if other[0] == key or any(bit(key, depth) != bit(other[0], depth) for depth in range(len(siblings))):
            return False
        found = digest("map leaf", other[0] + other[1])
    for depth in reversed(range(len(siblings))):
        pair = siblings[depth] + found if bit(key, depth) else found + siblings[depth]
        found = digest("map node", pair)
    return found == root


def range_holds(head, start, entries, beside):
    end, length = start + len(entries), head["length"]
    if len(head["peaks"]) != length.bit_count() or end > length:
        return False
    entries, beside = iter(entries), iter(beside)

    def overlaps(first, size):
        return first < end and start < first + size

    def root(first, size):
        if not overlaps(first, size):
            return next(beside)
        if size == 1:
            return next(entries)
        left = root(first, size // 2)
        return digest("merkle node", left + root(first + size // 2, size // 2))

    first, peaks = 0, iter(head["peaks"])
    try:
        for size in (1 << power for power in reversed(range(64)) if length >> power & 1):
            peak = next(peaks)
            if overlaps(first, size) and root(first, size) != peak:
                return False
            first += size
    except StopIteration:
        return False
    return next(entries, None) is None and next(beside, None) is None


def verify_log_page(proof, anchor):
    header, block = verify_final_header(proof["finality"], anchor)
    head, encoded = proof["head"]
    active = [known["name"] for known in anchor.at(header["height"]).config["chaincodes"]]
    check(proof["chaincode"] in active, "Chaincode")
    check(head["length"] or not head["peaks"], "Inconsistent")
    key = digest("map key", state_key(2, proof["chaincode"].encode(), proof["log"]))
    value = digest("value", b"\1" + encoded) if head["length"] else None
    check(map_proof_holds(proof, header["state_root"], key, value), "NotIncluded")
    entries = [digest("log entry", provenance + digest("value", data)) for provenance, data in proof["entries"]]
    check(range_holds(head, proof["start"], entries, proof["beside"]), "NotIncluded")
    return dict(length=head["length"], positions=list(range(proof["start"], proof["start"] + len(entries))),
                values=[data.hex() for _, data in proof["entries"]], block=block)


def verify_sender_head(proof, anchor):
    header, block = verify_final_header(proof["finality"], anchor)
    head, encoded = proof["head"]
    actor, role, name = proof["sender"]
    sender = f"{actor}/{ROLES[role]}/{name}"
    value = digest("value", b"\1" + encoded) if any(encoded) else None
    key = digest("map key", state_key(0, b"sender", sender.encode()))
    check(map_proof_holds(proof, header["state_root"], key, value), "NotIncluded")
    return dict(sender=sender, **{**head, "batch": head["batch"].hex()}, block=block)


def verify_ancestry(proof, anchor):
    header, block = verify_final_header(proof["finality"], anchor)
    head, encoded = proof["head"]
    key = digest("map key", state_key(0, b"headers", b""))
    check(map_proof_holds(proof, header["state_root"], key, digest("value", b"\1" + encoded)), "NotIncluded")
    for run in proof["runs"]:
        check(range_holds(head, run["start"], run["headers"], run["beside"]), "NotIncluded")
    return dict(headers=[[run["start"], [one.hex() for one in run["headers"]]] for run in proof["runs"]], block=block)


def check_resume(proof, before, newest):
    import governance
    finality = proof["finality"]
    resume = governance.Resume(proof["resume"], before)
    *below, (certified, _) = finality["header"], *finality["descendants"]
    check(resume.is_block(certified) and below in ([], [resume.base]), "Resume")
    check(resume.epoch <= newest.config["epoch"] or resume.is_approved_under(newest), "Resume")
    check_quorum(finality, resume.after)


def verify_config_change(proof, anchor):
    """Has the anchor learn a change."""
    header, _ = proof["finality"]["header"]
    if not proof["resume"]:
        verify_final_header(proof["finality"], anchor)
    check(header["network"] == anchor.network, "OtherNetwork")
    before = next((version for version in reversed(anchor.versions)
                   if version.root == header["config_root"] and version.start <= header["height"]), None)
    check(before, "Configuration")
    config, known, is_resume = proof["config"], before.config, proof["resume"] and not proof["finality"]["descendants"]
    named = header["next_config_root"]
    check(named != header["config_root"] and named == digest("config", b"\1" + encode_config(config)), "NotIncluded")
    config["revoked"] = [*known.get("revoked", []), *(key.hex() for key in proof["revoked"])]
    try:
        version = ConfigVersion(config, header["height"] + 1)
    except AssertionError as error:
        raise Failure("Inconsistent") from error
    check(is_resume or config["epoch"] == known["epoch"], "Inconsistent")
    revocations = functools.reduce(with_revoked, proof["revoked"], known.get("revocations", NONE_REVOKED))
    check(revocations == config["revocations"], "NotIncluded")
    if proof["resume"]:
        check_resume(proof, before if is_resume else version, anchor.versions[-1])
    anchor.learn(version, before)
    return dict(height=header["height"], config_root=version.root.hex())


def verify_two_chains(lower, upper, headers, anchor):
    holders = [f"{actor}/peer/{version.voters[actor]}" for version in anchor.versions
               for actor, key in version.keys.items() if key == lower["key"]]
    check(lower["key"] == upper["key"] and holders, "NoContradiction")
    low, high = lower["vote"][0], upper["vote"][0]
    check(high["height"] - low["height"] == len(headers) <= WINDOW, "NoContradiction")
    ancestor = high["of"]
    for below, (header, encoded) in enumerate(reversed(headers)):
        check(digest("header", b"\1" + encoded) == ancestor and header["height"] == high["height"] - below, "Chain")
        ancestor = header["previous"]
    check(ancestor != low["of"], "NoContradiction")
    digests = []
    for signed in (lower, upper):
        vote, encoded = signed["vote"]
        check(vote["network"] == anchor.network, "OtherNetwork")
        digests.append(digest("endorsement", b"\1" + encoded))
        check(ed25519(signed["key"], digests[-1], signed["signature"]), "Signature")
    return dict(guilty=holders[0], statements=[one.hex() for one in digests])


def verify_evidence(proof, anchor):
    kind, *pieces = proof
    if kind == 0:
        return verify_two_chains(*pieces, anchor)
    domain, wanted, place = (("proposal", "peer", ("term", "height", "previous")), ("batch", "collector", ("incarnation", "sequence")))[kind - 1]
    statements = [statement for (statement, _), _, _ in pieces]
    check(len({tuple(statement[field] for field in place) for statement in statements}) == 1, "NoContradiction")
    digests, signers = [], []
    for (statement, encoded), signature, der in pieces:
        digests.append(digest(domain, b"\1" + encoded))
        check(statement["network"] == anchor.network, "OtherNetwork")
        signer = Certificate(der)
        signer.check_issued_ever(anchor)
        check(ROLES[signer.member[1]] == wanted, "NoContradiction")
        signer.check_signature(signature, digests[-1])
        signers.append(signer.member)
        check(signers[0] == signer.member, "NoContradiction")
    check(digests[0] != digests[1], "NoContradiction")
    for statement in statements:
        check((statement["leader"] if kind == 1 else statement["sender"][0]) == signers[0], "NoContradiction")
    actor, role, name = signers[0]
    return dict(guilty=f"{actor}/{ROLES[role]}/{name}", statements=[one.hex() for one in digests])


def verify(kind, encoding, anchor):
    """What a proof proves; raises Failure."""
    if kind == "certificate":
        found = Certificate(encoding)
        actor, role, name = found.member
        return dict(network=found.network, member=f"{actor}/{ROLES[role]}/{name}", key=found.key_digest.hex(),
                    valid=[found.x509.first, found.x509.last])
    try:
        proof = decode(encoding, kind)
    except (AssertionError, ValueError) as error:
        raise Failure("Encoding") from error
    if kind == "final_header":
        return verify_final_header(proof, anchor)[1]
    return {"receipt": verify_receipt, "log_page": verify_log_page, "sender_head": verify_sender_head,
            "ancestry": verify_ancestry, "config_change": verify_config_change, "evidence": verify_evidence}[kind](proof, anchor)


UNDECIDED = ("Configuration", "TooFewEndorsements")


def check_proofs(proofs, same):
    for vector in proofs["vectors"]:
        what = f"{vector['kind']}: {vector['name']}"
        anchor = Anchor(proofs["genesis_files"][vector["genesis"]])
        for change in vector.get("after", ()):
            verify("config_change", bytes.fromhex(change), anchor)
        try:
            found = dict(proves=verify(vector["kind"], bytes.fromhex(vector["encoding"]), anchor))
        except Failure as failure:
            found = dict(failure=str(failure), undecided=str(failure) in UNDECIDED)
        expected = {field: vector[field] for field in ("proves", "failure", "undecided") if field in vector}
        same(what, found, expected)


# --- The checks ---------------------------------------------------------------------------------------------
def main():
    vectors = json.loads((SPEC / "vectors.json").read_text())
    h = bytes.fromhex
    signing_key = vectors["keys"].pop("signing")["public"]
    checks = 0

    def same(what, found, expected):
        nonlocal checks
        checks += 1
        if isinstance(found, bytes):
            found = found.hex()
        if found != expected:
            sys.exit(f"{what}: found {found}, vectors.json says {expected}")

    def object_(name, kind, vector=None):
        vector = vector or vectors[name]
        same(name, digest(kind, h(vector["encoding"])), vector["digest"])
        return h(vector["encoding"])

    def signed(what, signature, statement):
        keys = {v["certificate_digest"]: v for v in vectors["keys"].values()}
        certificate, algorithm, data = signature
        key = keys[certificate.hex()]
        same(f"algorithm of the signature on {what}", ["ed25519", "ecdsa-p256"][algorithm], key["algorithm"])
        public, altered = h(key["public"]), bytes([statement[0] ^ 1]) + statement[1:]
        same(f"signature on {what}", signature_holds(algorithm, public, statement, data), True)
        same(f"altered {what}", signature_holds(algorithm, public, altered, data), False)

    for row in vectors["contexts"]:
        kind = row["context"].removeprefix("event2ledger v1 ")
        same(f"{kind} of nothing", digest(kind, b""), row["of_nothing"])
        same(f"{kind} of abc", digest(kind, b"abc"), row["of_abc"])
    for name, key in vectors["keys"].items():
        same(f"certificate of {name}", digest("certificate", h(key["certificate"])), key["certificate_digest"])
        if "public" in key:
            public = bytes([["ed25519", "ecdsa-p256"].index(key["algorithm"])]) + h(key["public"])
            same(f"key of {name}", digest("public key", public), key["key_digest"])

    event = decode(h(vectors["event"]["encoding"]), "event")
    same("event attribute", event["attributes"]["note"], "zwei\nZeilen, \"ä\"")
    same("event exit code", event["facts"]["exit_code"], 7)
    same("event memory", event["facts"]["resources"]["memory"], 268_435_456)

    genesis = object_("genesis", "genesis")
    network = digest("genesis", genesis)

    # A block, from its bytes alone.
    (header, header_bytes), proposal, results = decode(h(vectors["block"]["encoding"]), "block")
    (ordered, ordered_bytes), certificates, envelopes, leader_signature = proposal
    proposal_digest = digest("proposal", b"\1" + ordered_bytes)
    same("proposal header", proposal_digest, vectors["proposal_header"]["digest"])
    signed("proposal", leader_signature, proposal_digest)
    same("certificates root", merkle([digest("certificate", der) for der in certificates]),
         ordered["certificates_root"].hex())
    leaves, ids = [], []
    for kind, ((statement, statement_bytes), content, (signature, signature_bytes)) in envelopes:
        statement_digest = digest(("batch", "request")[kind], b"\1" + statement_bytes)
        signed("envelope", signature, statement_digest)
        leaves.append(digest("envelope", statement_digest + signature_bytes))
        sender = statement["sender"][1]
        if kind:
            same("call of a request", call_digest(content), statement["call"].hex())
            ids.append(digest("transaction id", statement["network"] + sender + statement["nonce"]))
            continue
        same("calls root", merkle([call_digest(call) for call in content]), statement["calls_root"].hex())
        same("count", len(content), statement["count"])
        for index in range(statement["count"]):
            numbers = struct.pack("<QQI", statement["incarnation"], statement["sequence"], index)
            ids.append(digest("transaction id", statement["network"] + sender + numbers))
    same("transaction ids", [i.hex() for i in ids], vectors["transaction_ids"])
    same("ids in results", [result[0].hex() for result, _ in results], vectors["transaction_ids"])
    same("envelope digests", [leaf.hex() for leaf in leaves], [e["digest"] for e in vectors["envelopes"]])
    same("envelopes root", merkle(leaves), ordered["envelopes_root"].hex())
    places = [(leaf, number) for leaf, (kind, (_, content, _)) in zip(leaves, envelopes)
              for number in range(1 if kind else len(content))]
    transactions = [digest("transaction", leaf + struct.pack("<I", number) + data)
                    for (leaf, number), (_, data) in zip(places, results, strict=True)]
    same("transactions", [leaf.hex() for leaf in transactions], [one["digest"] for one in vectors["transactions"]])
    same("transactions root", merkle(transactions), header["transactions_root"].hex())
    same("header", digest("header", b"\1" + header_bytes), vectors["header"]["digest"])
    same("proposal in the header", header["proposal"], proposal_digest.hex())
    same("previous header", header["previous"], vectors["genesis_header"]["digest"])
    same("network", header["network"], network.hex())

    for packed, envelope in zip(vectors["packed_envelopes"], vectors["envelopes"], strict=True):
        same("packed envelope", decode(h(packed["encoding"]), "packed_envelope"), envelope["encoding"])

    for name, kind in [("batch_header", "batch"), ("request_header", "request"), ("header", "header"),
                       ("proposal_header", "proposal"),
                       ("endorsement", "endorsement"), ("config", "config"), ("genesis_header", "header")]:
        object_(name, kind)
    vote = decode(h(vectors["signed_vote"]["encoding"]), "signed_vote")
    same("the vote that is signed", b"\1" + vote["vote"][1], vectors["endorsement"]["encoding"])
    same("the key of the vote", vote["key"], signing_key)
    same("signature on the vote", ed25519(vote["key"], h(vectors["endorsement"]["digest"]), vote["signature"]), True)
    same("altered vote", ed25519(vote["key"], network, vote["signature"]), False)

    entry = vectors["log_entry"]
    same("log entry", digest("log entry", h(entry["provenance"]) + h(entry["value_digest"])), entry["digest"])
    for tree in vectors["lists"]["trees"]:
        items = [digest("value", struct.pack(">I", n)) for n in range(tree["count"])]
        same(f"tree of {tree['count']}", merkle(items), tree["root"])
        peaks, at = [], 0
        for bit in reversed(range(32)):
            if tree["count"] >> bit & 1:
                peaks.append(merkle(items[at:at + (1 << bit)]))
                at += 1 << bit
        head = b"\1" + struct.pack("<QI", tree["count"], len(peaks)) + b"".join(peaks)
        same(f"log head of {tree['count']}", head, tree["log_head"])
    items = [digest("value", struct.pack(">I", n)) for n in range(7)]
    for proof in vectors["lists"]["proofs_of_7"]:
        found = climb(items[proof["index"]], proof["index"], proof["count"], [h(p) for p in proof["path"]])
        same(f"proof of leaf {proof['index']}", found, merkle(items).hex())

    for row in vectors["state"]["maps"]:
        leaves = [(digest("map key", h(e["key"])), digest("value", h(e["value"]))) for e in row["entries"]]
        same(f"state map of {len(leaves)}", map_root(leaves), row["root"])
    nine = bytes([9]) * 32
    keys = [state_key(0, b"config", b""), state_key(0, b"sender", b"provider/collector/collector-one"),
            state_key(0, b"certificate", nine), state_key(0, b"request", nine), state_key(0, b"revoked", nine),
            state_key(1, b"eventdb", b"k"), state_key(2, b"eventdb", b"l")]
    for key, row in zip(keys, vectors["state"]["state_keys"], strict=True):
        same(row["what"], key, row["key"])
        same(row["what"], digest("map key", key), row["hash"])
    config = h(vectors["config"]["encoding"])
    root = map_root([(digest("map key", keys[0]), digest("value", config))])
    same("state of the genesis", root, vectors["state"]["genesis_state_root"])
    same("genesis holds its configuration", genesis[9:], config[1:].hex())

    approval_digest = digest("genesis approval", network)
    same("genesis approval", approval_digest, vectors["genesis_approval"])
    for approval in vectors["genesis_file"]["approvals"]:
        certificate = digest("certificate", h(approval["certificate"]))
        algorithm = ["ed25519", "ecdsa-p256"].index(approval["algorithm"])
        signed("genesis", (certificate, algorithm, h(approval["signature"])), approval_digest)
    import governance
    governance.check_vectors(vectors["governance"], config, same)
    check_proofs(vectors["proofs"], same)
    print(f"{checks} checks: vectors.json is what the format documents say")


if __name__ == "__main__":
    # `governance` imports this file, and both must mean the same `Failure`.
    sys.modules["check_vectors"] = sys.modules[__name__]
    main()
