#!/usr/bin/env python3
"""Certificates of a company's own CA: what the broker accepts, and how it names what it refuses."""

import json
import pathlib
import subprocess

import cases
import cluster as c
import secure
from cryptography import x509
from cryptography.hazmat.primitives.serialization import PrivateFormat
from daemons import Daemons
from pki import LOOPBACK, Certificate, write

ROOT = Certificate("CN=Root")
ISSUER = Certificate("CN=Issuer", ROOT, days=(-1, 200))
CREATE_USER = ("user", "create", "app", "--certificate")


def server(issuer=ISSUER, names=(LOOPBACK,), **more):
    return Certificate("CN=broker", issuer, names, **more)


def settings_with_own_files(k):
    keys = secure.keys_of(k)
    k.run("security", "init", str(keys), "-n", "1")
    k.env["STRANDLOG_KEY_FILE"] = str(keys / "admin.key")
    (keys / "ca.pem").write_bytes(ROOT.pem)
    return [
        f"--security.dir={keys}/broker-1",
        f"--listen.kafka={k.kafka_servers}",
        f"--listen.http=127.0.0.1:{k.base + 2}",
        f"--ssl.certificate.location={k.path('tls.crt')}",
        f"--ssl.key.location={k.path('tls.key')}",
    ]


def install(k, leaf, issuer=ISSUER):
    write(k, "tls.crt", leaf.pem + issuer.pem)
    write(k, "tls.key", leaf.key_pem())


def test_each_refusal_names_its_cause():
    with Daemons() as k:
        command = [*k.arguments(1), *settings_with_own_files(k), "--check-config"]

        def check(wanted, chain, key, password=None):
            write(k, "tls.crt", chain)
            write(k, "tls.key", key)
            more = ["--ssl.key.password.location", write(k, "password", password)] if password else []
            done = subprocess.run(command + more, capture_output=True, text=True, check=False)
            c.require(wanted in done.stdout + done.stderr, f"wanted {wanted!r}: {done}")
            c.require(done.returncode == (0 if wanted == "is valid" else 2), done)

        good, old = server(), Certificate("CN=Old", ROOT, days=(-9, -1))
        for wanted, leaf, issuer in (
            ("expired on", server(days=(-9, -1)), ISSUER),
            ('"CN=Old" expired on', server(old), old),
            ("not valid before", server(days=(1, 9)), ISSUER),
            ("advertised name 127.0.0.1", server(names=[x509.DNSName("other")]), ISSUER),
            ("serverAuth", server(usage=x509.ExtendedKeyUsageOID.CLIENT_AUTH), ISSUER),
            ("does not allow a CA", server(good), good),
            ("has not issued", good, ROOT),
        ):
            check(wanted, leaf.pem + issuer.pem, leaf.key_pem())
        chain = good.pem + ISSUER.pem
        for wanted, data in (
            ("must come first", ISSUER.pem + good.pem),
            ("belongs to none", server().pem),
            ("incomplete", chain[:-100]),
            ("PKCS #12", bytes(range(256))),
            ("is valid", good.der),
            ("line 1 is not valid UTF-8", "# Zürich\n".encode("cp1252") + chain),
            ("is valid", chain.decode().replace("\n", " \r\n  ").encode("utf-16")),
        ):
            check(wanted, data, good.key_pem())
        for form in (PrivateFormat.PKCS8, PrivateFormat.TraditionalOpenSSL):
            encrypted = good.key_pem("pä ss".encode(), form)
            check("set ssl.key.password.location", chain, encrypted)
            check("does not decrypt", chain, encrypted, b"wrong")
            check("line 1 is not valid UTF-8", chain, encrypted, "pä ss".encode("cp1252"))
            check("is valid", chain, encrypted, "pä ss\r\n".encode("utf-16"))


def test_a_bad_file_never_replaces_a_good_one():
    with Daemons() as k:
        install(k, server())
        k.start(1, *settings_with_own_files(k))
        k.wait_healthy()

        def health_says(text):
            c.wait_for(text, lambda: text in k.on_cluster("health", code=None).stdout.decode())

        install(k, server(days=(-9, -1)))
        health_says("cannot use its changed security files")
        c.require(secure.request(k, "/health/live")[0] == 200, "clients refuse the certificate")
        c.require(k.counters(1)["tls_certificate_expiry_seconds"] == ISSUER.expiry, "not the earliest expiry")
        ending = Certificate("CN=Ending", ROOT, days=(-300, 3))
        install(k, server(ending), ending)
        health_says("has a certificate in its chain that expires on")


def test_client_certificates_map_to_users():
    uri = x509.UniformResourceIdentifier("spiffe://prod/sa/app")
    source, rules = "--ssl.principal.source=", "--ssl.principal.mapping.rules="
    with Daemons() as k:
        install(k, server())
        settings = [*settings_with_own_files(k), "--ssl.ca.location", write(k, "clients.pem", ISSUER.pem)]

        def session(subject, issuer=ISSUER):
            client = Certificate(subject, issuer, [x509.DNSName("app"), uri])
            path = write(k, "client.pem", client.pem + issuer.pem + client.key_pem())
            return secure.request(k, "/api/v1/session", certificate=pathlib.Path(path))

        for mapping, accepted, refused in (
            ([], "CN=app", {"O=x": "has no common name", "CN=app,CN=Users": "more than one common name"}),
            ([rules + "RULE:^CN=([^,]+),CN=Users$/$1/L"], "CN=App,CN=Users", {"CN=app": "matches none"}),
            ([source + "dns"], "O=x", {}),
            ([rules + "RULE:^CN=(.*),O=Zürich$/$1/"], "CN=app,O=Zürich", {}),
            ([source + "uri", rules + r"RULE:spiffe:\/\/prod\/sa\/(.*)/$1/"], "O=x", {}),
        ):
            k.start(1, *settings, *mapping)
            k.wait_healthy()
            c.wait_for("the user", lambda: not k.on_cluster(*CREATE_USER, code=None).returncode, quietly=True)
            c.require(json.loads(session(accepted)[1]).get("user") == "app", f"{mapping}: no login")
            c.require(session(accepted, Certificate("CN=Sibling", ROOT))[0] == 0, "a sibling CA is trusted")
            for subject, cause in refused.items():
                c.require(cause in session(subject)[1], f"{subject}: not {cause!r}")
            k.stop()


if __name__ == "__main__":
    cases.main(__file__)
