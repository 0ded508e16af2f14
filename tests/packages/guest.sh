# shellcheck shell=bash
# Shared by the scripts that run in the guests of tools/test-guest. Each defines show_logs.
set -Eeuo pipefail
trap 'echo "guest: line $LINENO failed: $BASH_COMMAND" >&2' ERR
trap 'if [[ $? -eq 0 ]]; then echo "guest: passed"; else show_logs; fi' EXIT

step() { echo "== $* ($SECONDS s)"; }

# eventually COMMAND…: repeats it until it succeeds, for up to five minutes.
eventually() {
  local end=$((SECONDS + 300))
  while ((SECONDS < end)); do
    if "$@" >/dev/null 2>&1; then return 0; fi
    sleep 2
  done
  "$@"
}

fails() { ! "$@"; }

# has_numbers KAFKA_ADDRESS COUNT: the topic "numbers" has exactly the records 1 to COUNT.
has_numbers() {
  [[ $(timeout 120 kcat -b "$1" -C -t numbers -e -q | sort -n) == "$(seq "$2")" ]]
}

grep PRETTY_NAME /etc/os-release
[[ -z $(ip route show default) ]]
