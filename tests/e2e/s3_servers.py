"""Starts an S3 server on loopback, with a bucket."""

import contextlib
import os
import pathlib
import signal
import subprocess
import tempfile

import cluster as c

KEY, SECRET = "test-key", "test-secret"
PORT = 11800
CURL = ["curl", "-sf", "--noproxy", "*", "--aws-sigv4", "aws:amz:us-east-1:s3", f"-u{KEY}:{SECRET}"]
CURL += ["-Hx-amz-content-sha256: UNSIGNED-PAYLOAD"]


def minio(work, host):
    return ["minio", "server", f"--address={host}:{PORT}", f"--certs-dir={work}/certs", work / "data"]


class Server:
    def __init__(self, command, **options):
        self.start = lambda: subprocess.Popen(command, **options)
        self.process = self.start()

    def kill(self):
        self.process.kill()
        self.process.wait()

    @contextlib.contextmanager
    def killed(self):
        self.kill()
        yield
        self.process = self.start()

    @contextlib.contextmanager
    def paused(self):
        self.process.send_signal(signal.SIGSTOP)
        yield
        self.process.send_signal(signal.SIGCONT)


@contextlib.contextmanager
def serving(command, host="127.0.0.1"):
    """Yields the brokers' settings and the Server."""
    endpoint = f"http://{host}:{PORT}"
    env = os.environ | {
        "MINIO_ROOT_USER": KEY,
        "MINIO_ROOT_PASSWORD": SECRET,
        "MINIO_UPDATE": "off",
        "MINIO_BROWSER": "off",
    }
    create = [*CURL, "-XPUT", f"{endpoint}/backups"]
    with tempfile.TemporaryDirectory(dir="/var/tmp") as name, open(f"{name}/log", "w") as log:
        work = pathlib.Path(name)
        (work / "keys").write_text(f"aws_access_key_id={KEY}\naws_secret_access_key={SECRET}\n")
        settings = {
            "archive.url": "s3://backups/site=a b",
            "archive.s3.endpoint": endpoint,
            "archive.s3.credentials.file": str(work / "keys"),
        }
        server = Server(command(work, host), cwd=work, env=env, stdout=log, stderr=log)
        try:
            c.wait_for("the bucket exists", lambda: subprocess.call(create) == 0)
            yield settings, server
        finally:
            server.kill()
