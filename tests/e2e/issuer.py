"""An identity provider on loopback: keys at /jwks, and tokens for the user app at /token."""

import base64
import http.server
import json
import threading
import time

from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, ed25519, padding, rsa, utils

NAME, AUDIENCE = "https://issuer.example", "strandlog"


def encoded(value):
    data = value if isinstance(value, bytes) else json.dumps(value).encode()
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()


def signed_part(header, seconds=600, **changes):
    """A claim that is changed to None is left out."""
    now = int(time.time())
    claims = {"iss": NAME, "aud": [AUDIENCE], "sub": "app", "iat": now, "exp": now + seconds} | changes
    return encoded(header) + "." + encoded({key: value for key, value in claims.items() if value is not None})


class Key:
    def __init__(self, name, algorithm="RS256"):
        self.header = {"kid": name, "alg": algorithm}
        if algorithm == "RS256":
            self.private = rsa.generate_private_key(65537, 2048)
            public = self.private.public_key().public_numbers()
            self.jwk = {"kid": name, "kty": "RSA", "n": encoded(public.n.to_bytes(256)), "e": "AQAB"}
        elif algorithm == "EdDSA":
            self.private = ed25519.Ed25519PrivateKey.generate()
            raw = serialization.Encoding.Raw, serialization.PublicFormat.Raw
            point = encoded(self.private.public_key().public_bytes(*raw))
            self.jwk = {"kid": name, "kty": "OKP", "crv": "Ed25519", "x": point}
        else:
            self.private = ec.generate_private_key(ec.SECP256R1())
            public = self.private.public_key().public_numbers()
            point = {"x": encoded(public.x.to_bytes(32)), "y": encoded(public.y.to_bytes(32))}
            self.jwk = {"kid": name, "kty": "EC", "crv": "P-256"} | point

    def token(self, seconds=600, header=None, **changes):
        text = signed_part(self.header | (header or {}), seconds, **changes)
        if self.jwk["kty"] == "OKP":
            return text + "." + encoded(self.private.sign(text.encode()))
        if self.jwk["kty"] == "RSA":
            return text + "." + encoded(self.private.sign(text.encode(), padding.PKCS1v15(), hashes.SHA256()))
        r, s = utils.decode_dss_signature(self.private.sign(text.encode(), ec.ECDSA(hashes.SHA256())))
        return text + "." + encoded(r.to_bytes(32) + s.to_bytes(32))


class Handler(http.server.BaseHTTPRequestHandler):
    def respond(self, document):
        body = json.dumps(document).encode()
        self.send_response(503 if self.server.is_down else 200)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def do_GET(self):
        if self.headers["Authorization"] != self.server.authorization:
            self.send_error(401)
            return
        self.respond({"keys": [key.jwk for key in self.server.keys]})

    def do_POST(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        self.respond({"access_token": self.server.issue()[0], "token_type": "Bearer"})

    def log_message(self, *_):
        pass


class Issuer(http.server.ThreadingHTTPServer):
    def __init__(self, seconds=600):
        super().__init__(("127.0.0.1", 0), Handler)
        self.keys, self.seconds, self.issued, self.is_down = [Key("first")], seconds, 0, False
        self.authorization = None  # the header that /jwks requires
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.settings = {
            "sasl.oauthbearer.jwks.endpoint.url": self.url + "/jwks",
            "sasl.oauthbearer.expected.issuer": NAME,
            "sasl.oauthbearer.expected.audience": AUDIENCE,
        }
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()

    def issue(self, *_):
        """A token and its expiry, as librdkafka's callback returns them."""
        self.issued += 1
        expiry = int(time.time()) + self.seconds
        return self.keys[-1].token(exp=expiry), float(expiry)
