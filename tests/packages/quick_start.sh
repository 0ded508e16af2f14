# shellcheck shell=bash
# Unpacks the tarball in this directory, and runs the `sh` blocks of its README. tools/test-dist starts it.
set -euo pipefail

sha256sum -c strandlog-*.sha256
tar -xzf strandlog-*.tar.gz
unpacked=$(echo "$PWD"/strandlog-*/)
export PATH=$unpacked/bin:$PATH
awk '/^```/ { inside = /sh$/; next } inside' "$unpacked/README.md" >commands
bash -e -o pipefail commands </dev/null | tee output
for line in one four healthy; do grep -qx "$line" output; done
echo "the quick start passed as $(id -un), $SECONDS s after the start of unpacking"

# The command must find the bundled libcurl, and the broker must work with the bundled OpenSSL.
AWS_ENDPOINT_URL=http://127.0.0.1:1 AWS_ACCESS_KEY_ID=a AWS_SECRET_ACCESS_KEY=b \
  strandlog backup list --url s3://bucket/prefix 2>output || true
grep -i 'connect' output
strandlog dev up -n 1 --secure
strandlog dev down --wipe
