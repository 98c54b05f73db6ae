"""A time-stamping authority for tests: `openssl ts` under a root of its own, with a clock that tests set.

authority.py DIRECTORY KIND SECONDS < REQUEST > RESPONSE    answers at that Unix time; DIRECTORY/root.pem is its root
"""
import http.server
import os
import struct
import subprocess
import sys
import threading
import time
from pathlib import Path

CLOCK = Path(__file__).parents[1] / "harness/src/host_clock.c"
FOUNDED = 1_600_000_000
RSA, P256, P384 = ["rsa:4096"], *(["ec", "-pkeyopt", f"ec_paramgen_curve:{curve}"] for curve in ["P-256", "P-384"])
# The key and the hash of each kind, and for how many days its certificate lasts.
KINDS = {"rsa": (RSA, "sha256", 36500), "p256": (P256, "sha256", 36500), "p384": (P384, "sha512", 36500), "brief": (P256, "sha384", 10)}
SETTINGS = """
[tsa]
default_tsa = own
[own]
serial = serial
signer_cert = signer.pem
signer_key = signer.key
certs = issuer.pem
default_policy = 1.2.3.4
digests = sha256
clock_precision_digits = 3
ess_cert_id_alg = sha256
"""


class Authority:
    def __init__(self, directory, kind="p256"):
        self.directory, (key, self.hash, days) = Path(directory), KINDS[kind]
        self.root, self.requests, self.is_down = self.directory / "root.pem", 0, False
        if self.root.exists():
            return
        self.directory.mkdir(parents=True, exist_ok=True)
        subprocess.run(["cc", "-shared", "-fPIC", "-o", self.directory / "clock.so", CLOCK], check=True)
        (self.directory / "tsa.cnf").write_text(SETTINGS)
        authority = ["-addext", "basicConstraints=critical,CA:true", "-days", "36500"]
        signer = ["-addext", "basicConstraints=critical,CA:false", "-addext", "extendedKeyUsage=critical,timeStamping", "-days", str(days)]
        for name, issuer, extensions in [("root", None, authority), ("issuer", "root", authority), ("signer", "issuer", signer)]:
            issued = ["-CA", f"{issuer}.pem", "-CAkey", f"{issuer}.key"] if issuer else []
            self.openssl(FOUNDED, "req", "-x509", "-noenc", "-newkey", *key, f"-{self.hash}", "-subj", f"/CN=Test {name}",
                         "-keyout", f"{name}.key", "-out", f"{name}.pem", *issued, *extensions)

    def openssl(self, seconds, *arguments, request=b""):
        (self.directory / "ahead").write_bytes(struct.pack("q", seconds - int(time.time())))
        clock = {"LD_PRELOAD": "./clock.so", "E2L_CLOCK_AHEAD": "ahead"}
        done = subprocess.run(["openssl", *arguments], input=request, cwd=self.directory, env=os.environ | clock, capture_output=True, check=False)
        assert done.returncode == 0, done.stderr
        return done.stdout

    def reply(self, request, seconds):
        return self.openssl(seconds, "ts", "-reply", "-config", "tsa.cnf", f"-{self.hash}", "-queryfile", "/dev/stdin", request=request)

    def serve(self, ahead=0):
        """Answers on loopback until the process ends. Returns the address."""
        authority = self

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_POST(self):
                request = self.rfile.read(int(self.headers["Content-Length"]))
                assert self.headers["Content-Type"] == "application/timestamp-query"
                authority.requests += 1
                self.send_response(503 if authority.is_down else 200)
                self.end_headers()
                self.wfile.write(authority.reply(request, int(time.time()) + ahead))

            def log_message(self, *_):
                pass

        server = http.server.HTTPServer(("127.0.0.1", 0), Handler)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        return f"http://127.0.0.1:{server.server_port}/"


if __name__ == "__main__":
    sys.stdout.buffer.write(Authority(*sys.argv[1:3]).reply(sys.stdin.buffer.read(), int(sys.argv[3])))
