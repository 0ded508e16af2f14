"""What processes cost: CPU seconds, bytes written, memory, as the kernel counts them."""
import os
import subprocess
import time

TICK = os.sysconf("SC_CLK_TCK")


def cpu_seconds(pid):
    """User and system time; what stands in parentheses may hold anything."""
    with open(f"/proc/{pid}/stat") as file:
        fields = file.read().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / TICK


def bytes_written(pid):
    """Bytes that had to go to the disk."""
    with open(f"/proc/{pid}/io") as file:
        return next(int(line.split()[1]) for line in file if line.startswith("write_bytes"))


def bytes_read(pid):
    """Bytes that it has read from files, also from the page cache."""
    with open(f"/proc/{pid}/io") as file:
        return next(int(line.split()[1]) for line in file if line.startswith("rchar"))


def resident_bytes(pid):
    with open(f"/proc/{pid}/status") as file:
        return next(int(line.split()[1]) * 1024 for line in file if line.startswith("VmRSS"))


def peak_resident_bytes(pid):
    with open(f"/proc/{pid}/status") as file:
        return next(int(line.split()[1]) * 1024 for line in file if line.startswith("VmHWM"))


def run_measured(arguments, env):
    """Runs to the end; (exit code, stdout, stderr, CPU seconds of this one child)."""
    with subprocess.Popen(arguments, env=env, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          stderr=subprocess.PIPE, text=True) as child:
        # Both are small; reading them one after the other cannot block the child.
        out, err = child.stdout.read(), child.stderr.read()
        _, status, usage = os.wait4(child.pid, 0)
        child.returncode = os.waitstatus_to_exitcode(status)
    return child.returncode, out, err, usage.ru_utime + usage.ru_stime


def threads(pid):
    """The name, CPU microseconds and context switches of each thread. The first one is "loop"."""
    for task in os.scandir(f"/proc/{pid}/task"):
        with open(f"{task.path}/comm") as name, open(f"{task.path}/schedstat") as figures:
            nanoseconds, _, switches = map(int, figures.read().split())
            yield "loop" if task.name == str(pid) else name.read().strip(), nanoseconds / 1000, switches


def cpu_share(pid):
    """Of one core, during the next second or more."""
    before, began = cpu_seconds(pid), time.monotonic()
    time.sleep(1)
    return (cpu_seconds(pid) - before) / (time.monotonic() - began)


def input_offset(pid):
    """How much it has read of the file that is its standard input."""
    with open(f"/proc/{pid}/fdinfo/0") as fields:
        return int(fields.readline().split()[1])
