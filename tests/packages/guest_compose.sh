# shellcheck shell=bash
# Runs in a guest: builds the image on a local base, and takes the Compose cluster through a wiped volume.
# shellcheck source=tests/packages/guest.sh
. ./guest.sh

readonly kafka=127.0.0.1:19092
export COMPOSE_FILE=/test/source/deploy/container/compose.yaml
export SECURITY=plaintext  # until the last step

show_logs() { docker compose logs --tail 25 || journalctl -u docker -n 40 --no-pager; }
is_healthy() { docker exec strandlog-broker-1-1 strandlog -s broker-1:7400 health; }
start() {
  docker compose up -d
  [[ $(docker wait strandlog-init-1) == 0 ]]
  eventually is_healthy
}
produce() { seq "$@" | kcat -b $kafka -P -t numbers -X enable.idempotence=true; }

step "build the image"
docker --version
docker compose version
docker import base.tar localhost/base
cd source || exit
docker build -f deploy/container/Containerfile -t "$(docker compose config --images | sort -u)" \
  --build-arg BASE=localhost/base --build-arg TARBALL="$(echo build/dist/*.tar.gz)" .

step "start, and use the published ports"
start
produce 1 1000
has_numbers $kafka 1000
curl -fsS -o /dev/null http://127.0.0.1:17402/api/v1/topics/numbers
[[ $(docker exec strandlog-broker-1-1 id -u) == 10001 ]]

step "wipe the volume of broker 2"
docker rm -f strandlog-broker-2-1
docker volume rm strandlog_broker-2
produce 1001 2000
start

step "the rebuilt broker takes part in the majority"
docker stop strandlog-broker-3-1
[[ $(docker wait strandlog-broker-3-1) == 0 ]]
produce 2001 3000
has_numbers $kafka 3000

step "new containers keep the records"
docker compose down
start
has_numbers $kafka 3000

step "without consent, the volumes are refused, and new ones are secure"
docker compose down
unset SECURITY
if docker compose up -d; then exit 1; fi
docker compose down --volumes
docker compose up -d
[[ $(docker wait strandlog-init-1) == 0 ]]
docker compose cp keys:/var/lib/strandlog/secrets .
kcat -F secrets/admin.kcat.conf -X ssl.ca.location=secrets/ca.pem -b $kafka -L
if kcat -b $kafka -L -m 2; then exit 1; fi
