#!/usr/bin/env python3
"""Backups and tiering through MinIO and SeaweedFS, which must be on the PATH. See tools/test-s3."""

import json

import bank_archives
import cases
import pytest
from s3_servers import KEY, PORT, SECRET, minio, serving

pytestmark = pytest.mark.standalone


def seaweedfs(work, host):
    user = {"name": "test", "credentials": [{"accessKey": KEY, "secretKey": SECRET}], "actions": ["Admin"]}
    (work / "users.json").write_text(json.dumps({"identities": [user]}))
    ports = [f"-{name}.port={PORT + i}" for i, name in enumerate(("s3", "master", "volume", "filer"))]
    flags = f"-s3 -s3.port.iceberg=0 -ip={host} -ip.bind={host} -master.telemetry=false -volume.max=50"
    return ["weed", "server", *flags.split(), *ports, f"-dir={work}", f"-s3.config={work}/users.json"]


@pytest.mark.parametrize("command", [minio, seaweedfs])
def test_restore_through(command):
    with serving(command) as (settings, server):
        bank_archives.restore_the_bank(settings)
        bank_archives.tier_the_bank(
            settings | {"archive.url": "s3://backups/tiers"}, (server.killed, server.paused)
        )


if __name__ == "__main__":
    cases.main(__file__)
