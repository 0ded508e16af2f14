# The checks that tests/suites.toml marks as weekly.
name: Long checks

on:
  schedule:
    - cron: "17 2 * * 0"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  list:
    runs-on: ubuntu-latest
    timeout-minutes: 5
    outputs:
      checks: ${{ steps.table.outputs.checks }}
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-python@v6
        with:
          python-version-file: .python-version
      - id: table
        run: |
          checks=$(python3 tools/suites.py --weekly)
          echo "checks=$checks" >>"$GITHUB_OUTPUT"

  check:
    needs: list
    strategy:
      fail-fast: false
      matrix:
        check: ${{ fromJSON(needs.list.outputs.checks) }}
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
      - uses: ./.github/actions/toolchain
      - run: tools/setup --test
      - run: tools/check-release ${{ matrix.check }}
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: ${{ matrix.check }}
          path: build-release
