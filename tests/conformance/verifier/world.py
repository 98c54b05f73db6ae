"""Makes ledgers, proofs and certificates of its own, with the keys of all members: the prover's side of docs/spec."""
import copy
import json
import time

from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, ed25519
from cryptography.hazmat.primitives.asymmetric.utils import decode_dss_signature

import verify as v
from verify import tree_root

Z = bytes(32)


# ---------------------------------------------------------------- keys and certificates

class Key:
    def __init__(self, algorithm=0, private=None):
        self.private = private or (ec.generate_private_key(ec.SECP256R1()) if algorithm else
                                   ed25519.Ed25519PrivateKey.generate())
        self.algorithm = int(isinstance(self.private, ec.EllipticCurvePrivateKey))
        public = self.private.public_key()
        if self.algorithm:
            self.public = public.public_bytes(serialization.Encoding.X962, serialization.PublicFormat.UncompressedPoint)
        else:
            self.public = public.public_bytes_raw()
        self.digest = v.digest("public key", bytes([self.algorithm]) + self.public)

    @classmethod
    def load(cls, path):
        with open(path, "rb") as f:
            return cls(private=serialization.load_pem_private_key(f.read(), None))

    def sign_der(self, message):
        return self.private.sign(message, ec.ECDSA(hashes.SHA256())) if self.algorithm else self.private.sign(message)

    def sign(self, message, high=False):
        if not self.algorithm:
            return self.private.sign(message)
        r, s = decode_dss_signature(self.sign_der(message))
        if (s > v.P256_N // 2) != high:
            s = v.P256_N - s
        return r.to_bytes(32, "big") + s.to_bytes(32, "big")


def tlv(tag, *contents):
    c = b"".join(contents)
    n = len(c)
    return bytes([tag]) + (bytes([n]) if n < 128 else b"\x81" + bytes([n]) if n < 256 else b"\x82" + n.to_bytes(2, "big")) + c


def name(cn, tag=0x0C, o="o"):
    return tlv(0x30, tlv(0x31, tlv(0x30, b"\x06\x03\x55\x04\x0a", tlv(0x0C, o.encode()))),
               tlv(0x31, tlv(0x30, b"\x06\x03\x55\x04\x03", tlv(tag, cn if isinstance(cn, bytes) else cn.encode()))))


def utc(seconds):
    t = time.gmtime(seconds)
    if t.tm_year < 2050:
        return tlv(0x17, time.strftime("%y%m%d%H%M%SZ", t).encode())
    return tlv(0x18, time.strftime("%Y%m%d%H%M%SZ", t).encode())


def extension(last, value, critical=None, oid=None):
    return tlv(0x30, tlv(0x06, oid or bytes([0x55, 0x1D, last])), b"" if critical is None else tlv(1, critical),
               tlv(4, value))


def uri(text):
    return tlv(0x86, text if isinstance(text, bytes) else text.encode())


class Cert:
    """Parts of a certificate; change some, then `make` it."""

    def __init__(self, key, ca, issuer, network, actor, role, cn, begin, end, authority=False):
        self.key, self.ca, self.issuer = key, ca, issuer
        self.version, self.serial = b"\x02\x01\x02", b"\x02\x01\x07"
        self.times = [utc(begin), utc(end)]
        self.subject = name(cn)
        self.alg = tlv(0x30, v.ALGORITHMS[ca.algorithm])
        self.alg2 = self.alg
        self.spki = tlv(0x30, v.EC_KEY if key.algorithm else v.ED_KEY, key.public)
        if authority:
            self.ext = [extension(19, b"\x30\x03\x01\x01\xff", b"\xff")]
        else:
            self.ext = [extension(17, tlv(0x30, uri(f"spiffe://{network}/{actor}/{role}/{cn}"))),
                        extension(37, tlv(0x30, tlv(6, v.CLIENT_AUTH)))]
        self.tail, self.end, self.unused, self.between = b"", b"", b"\0", b""

    def make(self, sign=None):
        signed = tlv(0x30, tlv(0xA0, self.version), self.serial, self.alg, self.issuer, tlv(0x30, *self.times),
                     self.subject, self.spki, self.between, tlv(0xA3, tlv(0x30, *self.ext)), self.tail)
        signature = (sign or self.ca.sign_der)(signed)
        return tlv(0x30, signed, self.alg2, tlv(3, self.unused, signature)) + self.end


class Who:
    """A member with key and certificate."""

    def __init__(self, actor, role, cn, key, der):
        self.actor, self.role, self.name, self.key, self.der = actor, role, cn, key, der
        self.digest = v.digest("certificate", der)
        self.member = {"actor": actor, "role": (v.ROLES.index(role), {}), "name": cn}

    def sign(self, digest, **k):
        return {"certificate": self.digest, "algorithm": (self.key.algorithm, {}), "bytes": self.key.sign(digest, **k)}


class Signer:
    """An actor's peer with its signing key."""

    def __init__(self, actor, key=None):
        self.actor, self.key = actor, key or Key()

    def sign(self, vote):
        return {"vote": vote, "key": self.key.public, "signature": self.key.sign(v.vote_digest(vote))}


class Again(str):
    """A name that a map takes a second time."""
    __eq__, __hash__ = object.__eq__, object.__hash__


def final_header(header, signers, descendants=()):
    vote, signatures = v.vote_for([header, *descendants][-1]), {}
    for s in signers:
        signatures[Again(s.actor) if s.actor in signatures else s.actor] = s.sign(vote)["signature"]
    return {"header": header, "descendants": list(descendants), "signatures": signatures}


# ---------------------------------------------------------------- trees

def inclusion(leaves, index):
    path, at, n, these = [], index, len(leaves), leaves
    while n > 1:
        k = 1 << (n - 1).bit_length() - 1
        if at >= k:
            path.insert(0, tree_root(these[:k]))
            these, at = these[k:], at - k
        else:
            path.insert(0, tree_root(these[k:]))
            these = these[:k]
        n = len(these)
    return {"index": index, "count": len(leaves), "path": path}


def beside(leaves, start, end):
    out, at = [], 0

    def go(a, size):
        if not (a < end and start < a + size):
            out.append(tree_root(leaves[a:a + size]))
        elif size > 1:
            go(a, size // 2)
            go(a + size // 2, size // 2)

    for size in (1 << b for b in reversed(range(64)) if len(leaves) >> b & 1):
        if at < end and start < at + size:
            go(at, size)
        at += size
    return out


class State:
    def __init__(self, values):
        self.items = sorted((v.digest("map key", k), v.digest("value", x)) for k, x in values.items())
        self.root = self.of(self.items, 0)

    def split(self, items, depth):
        right = [i for i in items if int.from_bytes(i[0], "big") >> 255 - depth & 1]
        return [i for i in items if i not in right], right

    def of(self, items, depth):
        if len(items) < 2:
            return v.digest("map leaf", b"".join(items[0])) if items else Z
        left, right = self.split(items, depth)
        return v.digest("map node", self.of(left, depth + 1) + self.of(right, depth + 1))

    def prove(self, key):
        k, items, siblings = v.digest("map key", key), self.items, []
        while len(items) > 1:
            halves = self.split(items, len(siblings))
            bit = int.from_bytes(k, "big") >> 255 - len(siblings) & 1
            siblings.append(self.of(halves[1 - bit], len(siblings) + 1))
            items = halves[bit]
        other = {"key": items[0][0], "value": items[0][1]} if items and items[0][0] != k else None
        return {"siblings": siblings, "other": other}


# ---------------------------------------------------------------- a network

def config_json(c):
    policy = lambda p: ("all", "majority", {"at_least": p[1].get("n")}, "two_thirds")[p[0]]
    peer = lambda p: p and {**p, "signing_key": p["signing_key"].hex()}
    return {**c, "actors": [{**a, "authorities": [x.hex() for x in a["authorities"]], "peer": peer(a["peer"]),
                             "suffrage": ("nonvoter", "voter", "staging")[a["suffrage"][0]]} for a in c["actors"]],
            "revocations": {"count": c["revocations"]["count"], "digest": c["revocations"]["digest"].hex()},
            "finality": policy(c["finality"]), "lifecycle": policy(c["lifecycle"]),
            "chaincodes": [{**x, "digest": x["digest"].hex()} for x in c["chaincodes"]],
            "engine": {**c["engine"], "configuration": c["engine"]["configuration"].hex()},
            "executables": [x.hex() for x in c["executables"]],
            "replaced_collectors": [{"component": x["component"] and x["component"].hex(), "until_nano": x["until"]}
                                    for x in c["replaced_collectors"]]}


class World:
    """A network with all its keys."""
    START = 1797700000

    def __init__(self, rng, actors=3, finality=(3, {}), network="demo", suffrages=None, algorithms=(0,)):
        self.rng, self.name = rng, network
        self.ca, self.members, self.signers = {}, {}, {}
        entries = []
        for i in range(actors):
            a = f"actor-{'abcdefgh'[i]}"
            key = Key(rng.choice(algorithms))
            subject = name(f"{a} authority")
            ca = Cert(key, key, subject, network, a, "", f"{a} authority", self.START - 9, self.START + 10 ** 8, True)
            self.ca[a] = key, subject, ca.make()
            for role in ("peer", "collector", "admin", "client", "auditor"):
                self.members[a, role] = self.issue(a, role, role + "-1", Key(rng.choice(algorithms)))
            self.signers[a] = Signer(a)
            entries.append({"name": a, "authorities": [self.ca[a][2]],
                            "peer": {"name": "peer-1", "raft_id": i + 1, "address": f"127.0.0.1:{7000 + i}",
                                     "signing_key": self.signers[a].key.public},
                            "suffrage": ((suffrages or [1] * actors)[i], {})})
        self.config = {
            "network": network, "epoch": 0, "actors": entries, "revocations": {"count": 0, "digest": Z}, "finality": finality,
            "lifecycle": (1, {}), "limits": {n: d for n, (d, _, _) in v.LIMITS.items()},
            "chaincodes": [{"name": "eventdb", "version": "1", "digest": Z}],
            "engine": {"engine": "e", "architecture": "a", "configuration": Z}, "next_raft_id": actors + 1,
            "executables": [], "replaced_collectors": [], "labels": []}
        self.created = self.START * 10 ** 9
        self.seal()

    def seal(self):
        """Makes the genesis of the configuration."""
        genesis = {"created_nano": self.created, "config": self.config}
        self.network = v.object_digest("genesis", v.GENESIS, genesis)
        approval = v.digest("genesis approval", self.network)
        approvals = []
        for a in self.config["actors"]:
            admin = self.members[a["name"], "admin"]
            approvals.append({"certificate": admin.der.hex(), "algorithm": ("ed25519", "ecdsa-p256")[admin.key.algorithm],
                              "signature": admin.key.sign(approval).hex()})
        self.genesis = {"version": 1, "genesis": {"created_nano": self.created,
                                                "config": copy.deepcopy(config_json(self.config))},
                        "approvals": approvals}

    def issue(self, actor, role, cn, key=None, begin=None, end=None, ca=None, network=None, **parts):
        key = key or Key()
        authority, subject, _ = self.ca[ca or actor]
        c = Cert(key, authority, subject, network or self.name, actor, role, cn, begin or self.START - 5,
                 end or self.START + 10 ** 7)
        for part, value in parts.items():
            setattr(c, part, value)
        return Who(actor, role, cn, key, c.make())

    def header(self, height, config=None, next_config=None, **other):
        root = v.object_digest("config", v.CONFIG, config or self.config)
        return {"network": self.network, "height": height, "previous": self.rng.randbytes(32),
                "proposal": self.rng.randbytes(32), "transactions_root": v.digest("merkle empty", b""),
                "transactions": 0, "state_root": Z, "config_root": root,
                "next_config_root": v.object_digest("config", v.CONFIG, next_config) if next_config else root,
                "time_nano": self.created + height * 10 ** 9, "raft_index": height, **other}

    def voters(self):
        return [self.signers[a["name"]] for a in self.config["actors"] if a["suffrage"][0] == 1]


class Lenient:
    """While it is on, checks of `verify` fail nothing: to make the claim that a forger would."""

    CACHED = "parsed", "authority", "has_issued"

    def __enter__(self):
        self.before = {n: getattr(v, n) for n in ("need", "decode", *self.CACHED)}
        v.need = lambda *_: None
        v.decode = self.decode
        for n in self.CACHED:  # what is believed here must not be remembered
            setattr(v, n, getattr(v, n).__wrapped__)

    def decode(self, kind, data):
        """What is no event is none, also here."""
        lenient, v.need = v.need, self.before["need"]
        try:
            return self.before["decode"](kind, data)
        finally:
            v.need = lenient

    def __exit__(self, *_):
        for n, f in self.before.items():
            setattr(v, n, f)


KIND = v.KINDS_OF_FILES


def proof_file(kind, proofs, genesis, configurations=(), claim=None, network=None):
    """A proof file with the claim that goes with it, true or not."""
    configurations = [{"resume": None, **c} for c in configurations]
    anchor = v.read_genesis(genesis if isinstance(genesis, bytes) else json.dumps(genesis).encode())
    with Lenient():
        for c in configurations:
            try:
                anchor.learn(c)
            except Exception:
                pass
        if claim is None:
            try:
                claim = getattr(anchor, kind)(proofs if kind in ("history", "recordings") else proofs[0])
            except Exception:
                claim = {}
    f = {"kind": kind, "version": 1, "network": (network or anchor.network).hex(), "claim": claim}
    if configurations:
        f["configurations"] = [v.encode(v.CHANGE, c).hex() for c in configurations]
    f["proofs"] = [v.encode(KIND[kind], p).hex() for p in proofs]
    return f
