#!/usr/bin/env python3
"""A project outside the checkout takes the client by FetchContent from a git URL."""
import glob
import os
import re
import shutil
import subprocess

import cases
import cluster as c
import pytest
from outside_projects import commit_working_tree, run

PROJECT = """cmake_minimum_required(VERSION 4.4)
project(outside CXX)
# It has headers, warnings and target names of its own.
include_directories(${{PROJECT_SOURCE_DIR}})
set(Boost_USE_STATIC_LIBS ON)
add_compile_options(-Werror -Wfloat-equal)
foreach(name base broker client http raft security store wire wire_schema)
  add_library(${{name}} INTERFACE)
endforeach()
include(FetchContent)
FetchContent_Declare(strandlog GIT_REPOSITORY file://{repository} GIT_TAG main)
FetchContent_MakeAvailable(strandlog)
add_executable(produce produce.cc)
target_link_libraries(produce PRIVATE strandlog::client)
"""


def configure(k):
    source, build = k.path("outside"), k.path("outside-build")
    commit_working_tree(k.path("repository"))
    os.mkdir(source)
    with open(os.path.join(source, "CMakeLists.txt"), "w") as file:
        file.write(PROJECT.format(repository=k.path("repository")))
    shutil.copy(os.path.join(c.ROOT, "examples/01_produce.cc"), source + "/produce.cc")
    for header in ("base/result.h", "wire/frame.h"):
        os.mkdir(os.path.join(source, os.path.dirname(header)))
        with open(os.path.join(source, header), "w") as file:
            file.write("#error this is the parent's header\n")
    run("cmake", "-S", source, "-B", k.path("with-broker"), "-DSTRANDLOG_CLIENT_ONLY=OFF")
    run("cmake", "-G", "Ninja", "-S", source, "-B", build,
        "-DCMAKE_DISABLE_FIND_PACKAGE_RocksDB=ON", "-DCMAKE_DISABLE_FIND_PACKAGE_GTest=ON")
    return build


def require_only_the_client(libraries):
    parts = ("base", "wire", "wire_schema", "security", "client_core")
    c.same(set(map(os.path.basename, libraries)), {f"libstrandlog_{part}.a" for part in parts})


def test_fetch_content_configures_the_client_alone():
    with c.Cluster(brokers=1) as k:
        commands = run("ninja", "-C", configure(k), "-t", "commands")
        require_only_the_client(re.findall(r"libstrandlog_\w+\.a", commands))


@pytest.mark.long
def test_fetch_content_gives_the_client_alone():
    with c.Cluster(brokers=1) as k:
        build = configure(k)
        subprocess.run(["cmake", "--build", build, "-j1"], check=True)
        require_only_the_client(glob.glob(build + "/**/lib*.a", recursive=True))
        run("cmake", "--install", build, "--prefix", k.path("prefix"))
        c.require(glob.glob(k.path("prefix/lib*/libstrandlog.so.*")), "the library is not installed")

        k.on_cluster("topic", "create", "t")
        run(os.path.join(build, "produce"), k.servers, "t")
        c.require(b"hello 0\n" in k.on_cluster("cat", "t").stdout, "the record is not there")


if __name__ == "__main__":
    cases.main(__file__)
