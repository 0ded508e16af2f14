#!/usr/bin/env python3
"""Backups to a mock of S3 that misbehaves. tools/test-s3 checks the signatures with real servers."""

import base64
import calendar
import contextlib
import hashlib
import http.server
import itertools
import json
import pathlib
import tempfile
import threading
import time
import urllib.parse

import archive_steps
import cases
import cluster as c
import pytest
import secure
import web
from cluster import same

pytestmark = pytest.mark.sanitizers

SECRET, TOKEN = "very-secret", "session-token"
CLOCK_AHEAD = 3600


def xml(**elements):
    return "".join(f"<{name}>{text}</{name}>" for name, text in elements.items())


class Handler(http.server.BaseHTTPRequestHandler):
    """Also the token service, and a stand-in for an instance's metadata."""

    def log_message(self, *_):
        pass

    def date_time_string(self, _=None):
        return super().date_time_string(time.time() + CLOCK_AHEAD)

    def serve(self):
        body = self.rfile.read(int(self.headers.get("content-length", 0)))
        status, content = self.storage(body) if self.path.startswith("/b/") else self.credentials(body)
        content = content.encode() if isinstance(content, str) else content
        with contextlib.suppress(OSError):
            self.send_response(status)
            self.send_header("content-length", str(len(content)))
            self.end_headers()
            self.wfile.write(content)

    do_GET = do_PUT = do_POST = do_DELETE = serve  # noqa: N815

    def credentials(self, body):
        keys = {"AccessKeyId": self.server.key, "SecretAccessKey": SECRET}
        if b"WebIdentityToken=web.identity" in body:
            result = xml(AssumeRoleWithWebIdentityResult=xml(Credentials=xml(**keys, SessionToken=TOKEN)))
            return 200, xml(AssumeRoleWithWebIdentityResponse=result)
        if b"Action=AssumeRole&" in body and "=caller/" in self.headers["authorization"]:
            result = xml(AssumeRoleResult=xml(Credentials=xml(**keys, SessionToken=TOKEN)))
            return 200, xml(AssumeRoleResponse=result)
        if self.headers["authorization"] == "pod-token":
            return 200, json.dumps(keys | {"Token": TOKEN})
        if (self.command, self.path) == ("PUT", "/latest/api/token"):
            return 200, "ticket=="
        if self.headers["x-aws-ec2-metadata-token"] != "ticket==":
            return 401, body
        return 200, json.dumps(keys | {"Token": TOKEN}) if self.path.endswith("/role") else "role"

    def error(self, status, code):
        return status, xml(Error=xml(Code=code, Message=TOKEN))

    def storage(self, body):
        self.server.is_awake.wait()
        if (
            f"={self.server.key}/" not in self.headers["authorization"]
            or self.headers["x-amz-security-token"] != TOKEN
        ):
            return self.error(403, "InvalidAccessKeyId")
        signed_at = calendar.timegm(time.strptime(self.headers["x-amz-date"], "%Y%m%dT%H%M%SZ"))
        if abs(signed_at - time.time() - CLOCK_AHEAD) > 900:
            return self.error(403, "RequestTimeTooSkewed")
        url, objects = urllib.parse.urlsplit(self.path), self.server.objects
        key = urllib.parse.unquote(url.path[len("/b/") :])
        if next(self.server.requests) % 5 == 0:
            return self.error(503, "SlowDown") if key and not body else self.error(200, "InternalError")
        if self.server.denies(self, key):
            return self.error(403, "AccessDenied")
        if self.command == "DELETE":
            objects.pop(key, None)
            return 204, ""
        if self.command == "PUT":
            if base64.b64decode(self.headers["content-md5"]) != hashlib.md5(body).digest():
                return self.error(400, "BadDigest")
            if self.headers["if-none-match"] and key in objects:
                return self.error(412, "PreconditionFailed")
            objects[key] = body
            return 200, ""
        if key:
            return (200, objects[key]) if key in objects else self.error(404, "NoSuchKey")
        query = dict(urllib.parse.parse_qsl(url.query))
        after = query.get("continuation-token", query.get("start-after", ""))
        for name in sorted(objects):  # one key per page
            if name > after and name.startswith(query["prefix"]):
                page = xml(IsTruncated="true", NextContinuationToken=name, Contents=xml(Key=name))
                return 200, xml(ListBucketResult=page)
        return 200, xml(ListBucketResult=xml(IsTruncated="false"))


@contextlib.contextmanager
def mock():
    with (
        http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server,
        tempfile.TemporaryDirectory() as work,
    ):
        server.key, server.objects, server.requests = "first", {}, itertools.count(1)
        server.url, server.file = f"http://127.0.0.1:{server.server_port}", pathlib.Path(work, "file")
        server.denies = lambda request, key: False
        server.is_awake = threading.Event()
        server.is_awake.set()
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield server
        server.is_awake.set()
        server.shutdown()


def write_credentials(server):
    server.file.write_text(
        f"aws_access_key_id={server.key}\naws_secret_access_key={SECRET}\naws_session_token={TOKEN}"
    )


def test_backups_outlast_errors_and_a_new_key():
    with mock() as server:
        write_credentials(server)
        settings = {
            "archive.url": "s3://b/a b+c",
            "archive.s3.endpoint": server.url,
            "archive.s3.credentials.file": str(server.file),
        }
        with c.Cluster(1, settings) as k:
            k.on_cluster("topic", "create", "t")
            web.produce(k, "t", b"a")
            k.on_cluster("backup", "create")
            server.key = "second"
            web.produce(k, "t", b"b")
            k.on_cluster("backup", "create", "--wait-timeout=1s", code=4)
            c.wait_for("degraded", lambda: b"backups fail" in k.on_cluster("health", code=None).stdout)
            c.require("InvalidAccessKeyId" in k.json("backup", "status")["error"], "the cause is not shown")
            same(web.metrics(k, 1)["strandlog_backup_failing"], 1)
            write_credentials(server)
            k.on_cluster("backup", "create")
            k.on_cluster("backup", "restore-topic", "t", "--as=u")
            same(archive_steps.read(k, "u"), ["0:a", "1:b"])

            server.is_awake.clear()
            k.on_cluster("backup", "create", "--wait-timeout=1s", code=4)
            web.produce(k, "t", (b"x" * 9999 + b"\n") * 10_000, "-z", "none")
            k.dev("stop", 1)
            logs = secure.logs_of(k)
            c.require("info stopped" in logs and SECRET not in logs and TOKEN not in logs, logs)


def test_a_strict_bucket_is_checked_and_restored_with_read_only_keys():
    with mock() as server:
        write_credentials(server)
        access = {"archive.s3.endpoint": server.url, "archive.s3.credentials.file": str(server.file)}
        settings = access | archive_steps.FAST | {"archive.url": "s3://b", "archive.s3.encryption": "AES256"}

        def is_against_policy(request, key):
            if request.command == "PUT":
                return request.headers["x-amz-server-side-encryption"] != "AES256"
            return request.command == "GET" and key and key not in server.objects

        server.denies = is_against_policy
        with c.Cluster(1, settings) as k:
            flags = [f"--{name}={value}" for name, value in access.items()]
            printed = k.run("backup", "check", "--url=s3://b", *flags, "-o", "table", code=7).stdout
            c.require(b"archive.s3.encryption" in printed, printed)
            same({one["problem"] for one in k.json("backup", "check")}, {None})
            same(server.objects, {})
            archive_steps.create_tiered(k, "t")
            web.produce(k, "t", b"a")
            archive_steps.await_eviction(k, "t")
            k.on_cluster("backup", "create")
        server.denies = lambda request, _: request.command != "GET"
        with c.Cluster(1, access) as k:
            c.require(b"has no pins" in archive_steps.restore(k, settings).stderr, "no warning")
            same(archive_steps.read(k, "t"), ["0:a"])


def test_credentials_come_from_each_source():
    with mock() as server:
        k = c.Cluster(1)
        clean = {name: value for name, value in k.env.items() if not name.startswith("AWS_")}
        clean |= {"HOME": str(server.file.parent), "AWS_EC2_METADATA_SERVICE_ENDPOINT": server.url + "/none"}

        def list_points(*flags, code=0, **variables):
            k.env = clean | variables | {"AWS_ENDPOINT_URL": server.url}
            return k.run("backup", "list", "--url=s3://b", *flags, code=code).stderr

        c.require(b"no S3 credentials" in list_points(code=5), "it found credentials")
        list_points(AWS_ACCESS_KEY_ID="first", AWS_SECRET_ACCESS_KEY=SECRET, AWS_SESSION_TOKEN=TOKEN)
        list_points("--archive.s3.metadata.url", server.url)
        for token, code in (("web.identity", 0), ("refused.identity", 5)):
            server.file.write_text(token + "\n")
            printed = list_points(
                code=code, AWS_WEB_IDENTITY_TOKEN_FILE=str(server.file), AWS_ROLE_ARN="arn:role"
            )
            c.require(token.encode() not in printed, printed)
        list_points(AWS_EC2_METADATA_SERVICE_ENDPOINT=server.url)
        list_points(code=5, AWS_EC2_METADATA_SERVICE_ENDPOINT=server.url, AWS_EC2_METADATA_DISABLED="true")
        server.file.write_text("pod-token")
        list_points(
            AWS_CONTAINER_CREDENTIALS_FULL_URI=server.url + "/agent",
            AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE=str(server.file),
        )
        write_credentials(server)
        list_points(AWS_SHARED_CREDENTIALS_FILE=str(server.file))
        list_points("--archive.s3.credentials.file", str(server.file), AWS_PROFILE="for-other-programs")
        shared = server.file.parent / ".aws"
        shared.mkdir()
        (shared / "credentials").write_text("[base]\naws_access_key_id=caller\naws_secret_access_key=s")
        (shared / "config").write_text("[profile role]\nrole_arn=arn:role\nsource_profile=base")
        list_points(AWS_PROFILE="role")
        c.require(b"[typo] does not exist" in list_points("--archive.s3.profile=typo", code=5), "no cause")
        k.forget(None)


if __name__ == "__main__":
    cases.main(__file__)
