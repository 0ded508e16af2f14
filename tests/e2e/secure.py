"""What the tests of secure clusters share: users, HTTPS requests and Kafka settings."""

import base64
import http.client
import os
import pathlib
import ssl

import cluster as c

PASSWORD = 'pässword #1: "quoted"'


def keys_of(k):
    return pathlib.Path(k.dir, "security")


def admin_password(keys):
    return (keys / "admin.password").read_text().strip()


def create_user(k, name, *rights, flags=()):
    """With PASSWORD and a key file, whose path it returns. A right is the words of `acl create`."""
    password, key = pathlib.Path(k.path("password")), k.path(name + ".key")
    password.write_text(PASSWORD + "\n")
    k.on_cluster("user", "create", name, "--password-file", str(password), "--new-key", key, *flags)
    for right in rights:
        k.on_cluster("acl", "create", name, *right.split())
    return key


def kafka_settings(k, user, password=PASSWORD, mechanism="SCRAM-SHA-256", ca=None):
    return {
        "bootstrap.servers": k.kafka_servers,
        "security.protocol": "SASL_SSL",
        "sasl.mechanism": mechanism,
        "sasl.username": user,
        "sasl.password": password,
        "ssl.ca.location": str(ca or keys_of(k) / "ca.pem"),
        "log_level": 0,
    }


def basic(user, password=PASSWORD):
    return "Basic " + base64.b64encode(f"{user}:{password}".encode()).decode()


def tls_context(k, certificate=None):
    context = ssl.create_default_context(cafile=keys_of(k) / "ca.pem")
    if certificate:
        context.load_cert_chain(certificate)
    return context


def request(k, path, authorization=None, method="GET", certificate=None, tls=True, broker=1):
    """The status and the text. The status is 0 if the handshake fails."""
    port = k.base + 10 * (broker - 1) + 2
    if tls:
        connection = http.client.HTTPSConnection(
            "127.0.0.1", port, timeout=c.DEADLINE, context=tls_context(k, certificate)
        )
    else:
        connection = http.client.HTTPConnection("127.0.0.1", port, timeout=c.DEADLINE)
    try:
        connection.request(method, path, headers={"Authorization": authorization} if authorization else {})
        response = connection.getresponse()
        return response.status, response.read().decode()
    except OSError as error:
        return 0, str(error)
    finally:
        connection.close()


def logs_of(k):
    return "".join(
        pathlib.Path(k.dir, name).read_text(errors="replace")
        for name in os.listdir(k.dir)
        if name.endswith(".log")
    )
