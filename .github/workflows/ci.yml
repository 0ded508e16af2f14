name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_call: # by the release workflow

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: true

jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        debian: [12, 13]
    runs-on: ubuntu-latest
    timeout-minutes: 90
    container:
      image: debian:${{ matrix.debian }}
      # Some tests mount file systems and create network namespaces. --init reaps stopped brokers.
      options: --privileged --init --shm-size 1g
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends git ca-certificates
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # tools/lint reads the history
          persist-credentials: false
      - run: git config --global --add safe.directory "$PWD"
      - uses: ./.github/actions/toolchain
      - uses: actions/cache@v4
        with:
          path: |
            ~/.cache/ccache
            ~/.cache/strandlog-lint
          key: debian-${{ matrix.debian }}-${{ github.sha }}
          restore-keys: debian-${{ matrix.debian }}-
      - run: .ci/run

  workflows:
    runs-on: ubuntu-latest
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: "1.27"
          cache: false # there is no go.mod
      - run: go run github.com/rhysd/actionlint/cmd/actionlint@v1.7.12
