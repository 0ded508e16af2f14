# The checks of tools/check-release that need only Debian's packages, and no virtual machine.
name: Long checks

on:
  schedule:
    - cron: "17 2 * * 0"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  check:
    strategy:
      fail-fast: false
      matrix:
        checks: [test long, asan, tsan, fuzz, mutants, upgrades, arm64 clang, packages dist, ageing links, chaos seeds-1 seeds-2]
    runs-on: ubuntu-latest
    timeout-minutes: 300
    container:
      image: debian:12
      options: --privileged --init --shm-size 1g
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends git ca-certificates
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # tools/upgrade-test builds earlier versions
          persist-credentials: false
      - run: git config --global --add safe.directory "$PWD"
      - run: tools/setup --test
      - run: tools/check-release ${{ matrix.checks }}
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: ${{ matrix.checks }}
          path: build-release
