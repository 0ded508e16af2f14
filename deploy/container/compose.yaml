# Three brokers on one machine. Build the image (see Containerfile), and then run:
#   docker compose -f deploy/container/compose.yaml up
# The service `keys` makes the keys at the first start, and prints how to connect.
# To give every client all rights instead, set SECURITY=plaintext in .env or in the environment.
# To migrate from Kafka, mount link.sources.dir: see docs/reference/links.md#install-the-files.
name: strandlog

x-broker: &broker
  image: strandlog:0.5.0
  restart: unless-stopped
  stop_grace_period: 60s
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  depends_on:
    keys: {condition: service_completed_successfully}
  entrypoint:
    - sh
    - -c
    - |
      [ "$$SECURITY" = required ] || export STRANDLOG_SECURITY_ALLOW_PLAINTEXT=true
      [ "$$SECURITY" = plaintext ] || export STRANDLOG_SECURITY_MODE="$$SECURITY" \
        STRANDLOG_SECURITY_DIR="/etc/strandlog-keys/secrets/broker-$$STRANDLOG_BROKER_ID"
      exec strandlogd "$$@"
    - strandlogd

x-settings: &settings
  STRANDLOG_LISTEN: 0.0.0.0:7400
  STRANDLOG_LISTEN_PEER: 0.0.0.0:7500
  STRANDLOG_LISTEN_HTTP: 0.0.0.0:7402
  STRANDLOG_SEEDS: broker-1:7500,broker-2:7500,broker-3:7500
  SECURITY: ${SECURITY:-required}
  STRANDLOG_AUTO_CREATE_TOPICS_ENABLE: "true"
  STRANDLOG_MEMORY_BUDGET: 512MiB

services:
  keys:
    image: strandlog:0.5.0
    network_mode: none
    environment:
      SECURITY: ${SECURITY:-required}
      KAFKA_HOST: ${KAFKA_HOST:-localhost}
    volumes:
      - keys:/var/lib/strandlog
      - broker-1:/mnt/strandlog/1:ro
      - broker-2:/mnt/strandlog/2:ro
      - broker-3:/mnt/strandlog/3:ro
    entrypoint: [sh, -ec]
    command:
      - |
        if [ "$$SECURITY" = plaintext ]; then
          echo "Every client has all rights. Kafka: 127.0.0.1:19092. Console: http://127.0.0.1:17402"
          exit
        fi
        cd /var/lib/strandlog
        if [ ! -d secrets ]; then
          if [ "$$SECURITY" != prepare ] && ls -d /mnt/strandlog/*/data 2>/dev/null | grep -q .; then
            echo "The brokers have data, and no keys. Choose one:" >&2
            echo "- Keep plaintext, in which every client has all rights: set SECURITY=plaintext." >&2
            echo "- Secure them: start with SECURITY=prepare, switch and required in turn. See docs/SECURITY.md." >&2
            exit 1
          fi
          rm -rf unfinished
          strandlog security init unfinished broker-1 broker-2 broker-3 -q \
            --name "localhost,127.0.0.1,$$KAFKA_HOST" >/dev/null
          mv unfinished secrets
        fi
        if [ "$$SECURITY" = prepare ]; then
          echo "Anonymous clients have all rights until SECURITY is switch or required."
        else
          echo "Every client needs a login."
        fi
        echo "To get the keys, and to use them:"
        echo "  docker compose cp keys:/var/lib/strandlog/secrets ."
        echo "  kcat -F secrets/admin.kcat.conf -X ssl.ca.location=secrets/ca.pem -b 127.0.0.1:19092 -L"
        echo "  https://127.0.0.1:17402 as the user admin, with the password in secrets/admin.password"
        echo "For Java tools, correct the path of ca.pem in secrets/admin.properties."

  broker-1:
    <<: *broker
    environment:
      <<: *settings
      STRANDLOG_BROKER_ID: "1"
      STRANDLOG_ADVERTISE: broker-1:7400
      STRANDLOG_ADVERTISE_PEER: broker-1:7500
      STRANDLOG_LISTEN_KAFKA: HOST://0.0.0.0:19092,CONTAINERS://0.0.0.0:9092
      STRANDLOG_ADVERTISE_KAFKA: HOST://${KAFKA_HOST:-broker-1}:19092,CONTAINERS://broker-1:9092
    ports: ["127.0.0.1:19092:19092", "127.0.0.1:17402:7402"]
    volumes: ["broker-1:/var/lib/strandlog", "keys:/etc/strandlog-keys:ro"]

  broker-2:
    <<: *broker
    environment:
      <<: *settings
      STRANDLOG_BROKER_ID: "2"
      STRANDLOG_ADVERTISE: broker-2:7400
      STRANDLOG_ADVERTISE_PEER: broker-2:7500
      STRANDLOG_LISTEN_KAFKA: HOST://0.0.0.0:29092,CONTAINERS://0.0.0.0:9092
      STRANDLOG_ADVERTISE_KAFKA: HOST://${KAFKA_HOST:-broker-2}:29092,CONTAINERS://broker-2:9092
    ports: ["127.0.0.1:29092:29092", "127.0.0.1:17412:7402"]
    volumes: ["broker-2:/var/lib/strandlog", "keys:/etc/strandlog-keys:ro"]

  broker-3:
    <<: *broker
    environment:
      <<: *settings
      STRANDLOG_BROKER_ID: "3"
      STRANDLOG_ADVERTISE: broker-3:7400
      STRANDLOG_ADVERTISE_PEER: broker-3:7500
      STRANDLOG_LISTEN_KAFKA: HOST://0.0.0.0:39092,CONTAINERS://0.0.0.0:9092
      STRANDLOG_ADVERTISE_KAFKA: HOST://${KAFKA_HOST:-broker-3}:39092,CONTAINERS://broker-3:9092
    ports: ["127.0.0.1:39092:39092", "127.0.0.1:17422:7402"]
    volumes: ["broker-3:/var/lib/strandlog", "keys:/etc/strandlog-keys:ro"]

  init:
    image: strandlog:0.5.0
    depends_on: [broker-1, broker-2, broker-3]
    environment:
      SECURITY: ${SECURITY:-required}
    volumes: ["keys:/etc/strandlog-keys:ro"]
    entrypoint:
      - sh
      - -c
      - |
        [ "$$SECURITY" = required ] || export STRANDLOG_ALLOW_PLAINTEXT=true
        [ "$$SECURITY" = plaintext ] || export STRANDLOG_KEY_FILE=/etc/strandlog-keys/secrets/admin.key
        exec strandlog "$$@"
      - strandlog
    command: [cluster, init, --if-needed, --wait, -s, "broker-1:7400,broker-2:7400,broker-3:7400"]

volumes:
  keys:
  broker-1:
  broker-2:
  broker-3:
