"""Certificates as a company's CA would issue them."""

import datetime
import ipaddress
import os
import pathlib

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec

LOOPBACK = x509.IPAddress(ipaddress.ip_address("127.0.0.1"))


class Certificate:
    """`subject` is in the form of RFC 2253, and `days` count from now. Without `names`, it is a CA."""

    def __init__(self, subject, issuer=None, names=(), days=(-1, 365), usage=None):
        self.key = ec.generate_private_key(ec.SECP256R1())
        self.subject = x509.Name.from_rfc4514_string(subject)
        issuer = issuer or self
        begin, end = (datetime.datetime.now(datetime.UTC) + datetime.timedelta(days=n) for n in days)
        self.expiry = int(end.timestamp())
        builder = x509.CertificateBuilder(
            issuer.subject, self.subject, self.key.public_key(), x509.random_serial_number()
        )
        builder = builder.not_valid_before(begin).not_valid_after(end)
        builder = builder.add_extension(x509.BasicConstraints(not names, None), critical=True)
        # Since version 3.13, Python's clients require the key identifiers, and a CA's key usage.
        for identifier in (
            x509.SubjectKeyIdentifier.from_public_key(self.key.public_key()),
            x509.AuthorityKeyIdentifier.from_issuer_public_key(issuer.key.public_key()),
        ):
            builder = builder.add_extension(identifier, critical=False)
        if not names:
            signs = x509.KeyUsage(True, False, False, False, False, True, True, False, False)
            builder = builder.add_extension(signs, critical=True)
        else:
            builder = builder.add_extension(x509.SubjectAlternativeName(names), critical=False)
        if usage:
            builder = builder.add_extension(x509.ExtendedKeyUsage([usage]), critical=False)
        signed = builder.sign(issuer.key, hashes.SHA256())
        self.pem = signed.public_bytes(serialization.Encoding.PEM)
        self.der = signed.public_bytes(serialization.Encoding.DER)

    def key_pem(self, password=None, form=serialization.PrivateFormat.PKCS8):
        cipher = serialization.BestAvailableEncryption(password) if password else serialization.NoEncryption()
        return self.key.private_bytes(serialization.Encoding.PEM, form, cipher)


def write(k, name, data):
    """Replaces the file in one step, and returns its path."""
    pathlib.Path(k.path("next")).write_bytes(data)
    os.replace(k.path("next"), k.path(name))
    return k.path(name)
