#!/usr/bin/env python3
"""Logins with OAuth tokens, on the Kafka and HTTP ports."""

import hmac
import json
import pathlib
import subprocess
import tempfile
import time

import cases
import cluster as c
import confluent_kafka
import imitated_tokens
import kafka_table as table
import kafka_wire as wire
import pytest
import secure
from cluster import same
from issuer import Issuer, Key, encoded, signed_part
from kafka_requests import create

pytestmark = pytest.mark.sanitizers

DENIED, AUTHENTICATION_FAILED = 29, 58
LOGOUT_EVENT = "http://schemas.openid.net/event/backchannel-logout"


def connect(k, broker=1):
    connection = wire.Connection(k, broker)
    connection.socket = secure.tls_context(k).wrap_socket(connection.socket, server_hostname="127.0.0.1")
    return connection


def log_in(connection, token):
    same(table.call(connection, "SaslHandshake", mechanism="OAUTHBEARER")["error"], 0)
    return table.call(connection, "SaslAuthenticate", token=f"n,,\1auth=Bearer {token}\1\1")


def http_status(k, token):
    return secure.request(k, "/api/v1/session", "Bearer " + token)[0]


def test_bad_tokens_are_refused_with_their_cause():
    with Issuer() as issuer, c.Cluster(1, issuer.settings, secure=True) as k:
        key = issuer.keys[0]
        shared = signed_part({"alg": "HS256", "kid": "first"})
        shared += "." + encoded(hmac.digest(json.dumps(key.jwk).encode(), shared.encode(), "sha256"))
        for cause, token in (
            ("expired on", key.token(-31)),
            ("not an access token", key.token(header={"typ": "application/Logout+JWT"})),
            ("not an access token", key.token(events={LOGOUT_EVENT: {}})),
            ("not an access token", key.token(token_use="id")),
            ("not an access token", key.token(typ="Refresh")),
            ("another audience", key.token(aud=None, client_id="strandlog")),
            ("another audience", key.token(aud="other", client_id="strandlog", token_use="access")),
            ("no expiry", key.token(exp=None)),
            ("not valid yet", key.token(nbf=time.time() + 300)),
            ("not signed with RSA", signed_part({"alg": "none"}) + "."),
            ("not signed with RSA", shared),
            ("issuer's keys", Key("first").token()),
            ("issuer's keys", signed_part(key.header, sub="boss") + "." + key.token().split(".")[2]),
            ("another issuer", key.token(iss="https://other.example")),
            ("another audience", key.token(aud="other")),
            ("another audience", key.token(aud=None)),
            ("has no user", key.token(sub="anonymous")),
            ("administrator", key.token(sub="admin")),
            ("not a JWT", "a.b"),
        ):
            with connect(k) as connection:
                response = log_in(connection, token)
                same(
                    (response["error"], cause in response["message"].decode()), (AUTHENTICATION_FAILED, True)
                )
            same(http_status(k, token), 401)
        same(http_status(k, key.token()), 200)
        c.require("eyJ" not in secure.logs_of(k), "a token is in the log")


def test_keys_rotate_and_acls_apply_on_every_broker():
    with Issuer() as issuer, c.Cluster(3, issuer.settings, secure=True) as k:
        k.on_cluster("acl", "create", "app", "create,describe", "--topic", "own", "--prefix")
        old, new = issuer.keys[0], Key("second", "ES256")
        same(http_status(k, old.token()), 200)
        issuer.keys = [new]
        for broker in (1, 2, 3):
            with connect(k, broker) as connection:
                same(log_in(connection, new.token())["error"], 0)
                same((create(connection, f"own{broker}"), create(connection, "other")), (0, DENIED))
        same(http_status(k, old.token()), 401)
        issuer.is_down = True
        same((http_status(k, old.token()), http_status(k, new.token())), (503, 200))
        issuer.keys, issuer.is_down = [], False
        c.wait_for("the empty list is read", lambda: http_status(k, old.token()) == 401)
        same(http_status(k, new.token()), 401)
        c.wait_for("health says so", lambda: b"no OAuth keys" in k.on_cluster("health", code=None).stdout)


def test_subjects_of_common_providers_are_users():
    with Issuer() as issuer, c.Cluster(1, issuer.settings, secure=True) as k:
        for topic, subject in (
            ("a", "system:serviceaccount:prod:app"),
            ("b", "auth0|5f7c"),
            ("c", "o'app_example.com#EXT#@example.net"),
            ("d", "CN=Büro 1,OU=<b>"),
        ):
            k.on_cluster("acl", "create", "User:" + subject, "create,describe", "--topic", topic)
            with connect(k) as connection:
                same(log_in(connection, issuer.keys[0].token(sub=subject))["error"], 0)
                same((create(connection, topic), create(connection, "other")), (0, DENIED))
        for subject in ("User:admin", "*", "admin ", "a\nb", "a\0", "x" * 256):
            same(http_status(k, issuer.keys[0].token(sub=subject)), 401)
        for padding, status in ((40_000, 200), (50_000, 400), (1, 200)):
            same(http_status(k, issuer.keys[0].token(groups="g" * padding)), status)


def test_names_that_could_be_misread_are_refused():
    with c.Cluster(1,  secure=True) as k:
        k.on_cluster("acl", "create", "one,two", "read", "--topic", "t", "--deny", code=2)
        daemon = [f"{c.BIN}/strandlogd", "--config", f"{k.dir}/broker-1.conf", "--print-config=effective"]
        for names, is_valid in (("a,b", True), ("o'app;CN=b", True), ("User:CN=ops,OU=eng", False)):
            done = subprocess.run([*daemon, f"--super.users={names}"], capture_output=True, check=False)
            c.require((done.returncode == 0) == is_valid, f"{names}: {done.stderr}")


def is_accepted(k, token):
    with connect(k) as connection:
        results = log_in(connection, token)["error"], http_status(k, token)
    c.require(results in ((0, 200), (AUTHENTICATION_FAILED, 401)), f"the ports differ: {results}")
    return results[0] == 0


def test_each_recipe_accepts_its_access_token_and_no_other():
    for name, (settings, claims, other) in imitated_tokens.PROVIDERS.items():
        own = {"sasl.oauthbearer." + key: value for key, value in settings.items()}
        with Issuer() as issuer, c.Cluster(1, issuer.settings | own, secure=True) as k:
            tokens = issuer.keys[0].token(**claims), issuer.keys[0].token(**claims | other)
            same((name, [is_accepted(k, token) for token in tokens]), (name, [True, False]))


def test_keys_are_downloaded_with_a_credential_and_used_for_their_purpose():
    with Issuer() as issuer, tempfile.NamedTemporaryFile() as file:
        settings = issuer.settings | {"sasl.oauthbearer.jwks.token.location": file.name}
        with c.Cluster(1, settings, secure=True) as k:
            for secret in ("one", "two"):
                pathlib.Path(file.name).write_text(secret + "\n")
                issuer.authorization = "Bearer " + secret
                edwards, wrapping = Key(secret, "EdDSA"), Key("wrapping")
                edwards.jwk["key_ops"], wrapping.jwk["key_ops"] = ["verify"], ["wrapKey"]
                issuer.keys = [edwards, wrapping]
                tokens = edwards.token(header={"typ": "at+jwt"}), edwards.token(-1)
                same([is_accepted(k, token) for token in tokens], [True, True])
            tokens = wrapping.token(), Key("two", "EdDSA").token()
            same([is_accepted(k, token) for token in tokens], [False, False])


def test_a_session_ends_with_its_token_unless_it_is_renewed():
    with Issuer(seconds=4) as issuer, c.Cluster(1, issuer.settings, secure=True) as k:
        key = issuer.keys[0]
        k.on_cluster("topic", "create", "t")
        k.on_cluster("acl", "create", "app", "write", "--topic", "t")
        settings = secure.kafka_settings(k, "", "", "OAUTHBEARER")
        producer = confluent_kafka.Producer(settings | {"oauth_cb": issuer.issue, "enable.idempotence": True})
        with connect(k) as expired, connect(k) as renewed, connect(k) as changed:
            for connection in (expired, renewed, changed):
                c.require(0 < log_in(connection, key.token(12))["session_lifetime_ms"] <= 12000, "lifetime")
            sent, expiry = 0, time.monotonic() + 13
            while issuer.issued < 4 or time.monotonic() < expiry:
                producer.produce("t", "x")
                sent += 1
                same(producer.flush(c.DEADLINE), 0)
                time.sleep(0.2)
            same(k.on_cluster("cat", "t").stdout, b"x\n" * sent)
            expired.socket.sendall(table.Codec("Metadata").frame({}))
            c.require(expired.is_closed_by_broker(), "an expired session is served")
            same(log_in(renewed, key.token())["error"], 0)
            same([topic["name"] for topic in table.call(renewed, "Metadata")["topics"]], [b"t"])
            same(log_in(changed, key.token(sub="other"))["error"], AUTHENTICATION_FAILED)


if __name__ == "__main__":
    cases.main(__file__)
