"""What a case can ask of the machine with `@pytest.mark.needs(NAME)`."""

import functools
import platform
import socket
import subprocess

import netns

# Any other skip means that the machine is not set up, and STRANDLOG_FORBID_SKIPS makes it a failure.
OTHER_PROCESSOR = "this is no x86-64 machine"


def namespaces():
    reason = netns.missing()
    return reason and f"no network namespaces here: {reason}"


def mounts():
    try:
        words = ["unshare", "-m", "mount", "-t", "tmpfs", "none", "/mnt"]
        subprocess.run(words, check=True, capture_output=True)
    except (OSError, subprocess.CalledProcessError) as error:
        return f"mounting a file system needs root, mount and unshare: {error}"
    return ""


def ipv6():
    try:
        with socket.socket(socket.AF_INET6) as probe:
            probe.bind(("::1", 0))
    except OSError:
        return "this machine has no IPv6"
    return ""


def x86_64():
    return "" if platform.machine() == "x86_64" else OTHER_PROCESSOR


@functools.cache
def why_missing(name):
    """Empty if the machine has it."""
    return {check.__name__: check for check in (namespaces, mounts, ipv6, x86_64)}[name]()
