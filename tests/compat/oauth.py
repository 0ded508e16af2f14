#!/usr/bin/env python3
"""Java and librdkafka get tokens with their own OAuth clients, and work while tokens and keys change."""

import subprocess
import time

import pytest
from peers import DOWNLOADS, SOURCES, c, cases, java

# isort: split
import secure
from issuer import Issuer, Key

TOKEN_SECONDS = 15


def java_client(ca):
    module = "org.apache.kafka.common.security.oauthbearer.OAuthBearerLogin"
    return java(
        str(SOURCES / "Echo.java"),
        f"sasl.jaas.config={module}Module required;",
        f"sasl.login.callback.handler.class={module}CallbackHandler",
        "sasl.oauthbearer.client.credentials.client.id=app",
        "sasl.oauthbearer.client.credentials.client.secret=secret",
        "ssl.truststore.type=PEM",
        f"ssl.truststore.location={ca}",
    )


def librdkafka_client(ca):
    oidc = [f"sasl.oauthbearer.{one}" for one in ("method=oidc", "client.id=app", "client.secret=secret")]
    return [DOWNLOADS / "venv/bin/python", SOURCES / "echo.py", *oidc, f"ssl.ca.location={ca}"]


@pytest.mark.parametrize("client", [java_client, librdkafka_client])
def test_survives_renewals(client):
    with Issuer(TOKEN_SECONDS) as issuer, c.Cluster(3, issuer.settings, secure=True) as k:
        k.on_cluster("topic", "create", "t", "-p", "3")
        k.on_cluster("acl", "create", "app", "read,write", "--topic", "t")
        k.on_cluster("acl", "create", "app", "read", "--group", "g")
        command = [
            *client(secure.keys_of(k) / "ca.pem"),
            f"bootstrap.servers={k.kafka_servers}",
            "security.protocol=SASL_SSL",
            "sasl.mechanism=OAUTHBEARER",
            f"sasl.oauthbearer.token.endpoint.url={issuer.url}/token",
            "group.id=g",
            "auto.offset.reset=earliest",
        ]
        echo = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, bufsize=1)
        k.started.append(echo)
        for step in range(35 * TOKEN_SECONDS):
            if step == 10 * TOKEN_SECONDS:
                issuer.keys.append(Key("second", "ES256"))
            echo.stdin.write(f"{step}\n")
            line = echo.stdout.readline()
            c.require(line == f"{step}\n", f"record {step} came back as {line!r}")
            time.sleep(0.1)
        echo.stdin.close()
        c.require(echo.wait(c.DEADLINE) == 0 and issuer.issued > 3, f"{issuer.issued} tokens")
        print(f"   {step + 1} records with {issuer.issued} tokens")


if __name__ == "__main__":
    cases.main(__file__)
