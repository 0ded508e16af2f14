"""A schema registry on loopback with the calls that serializers and decoders use, and records for it."""

import http.server
import json
import threading
import urllib.parse

import cluster as c
import confluent_kafka


def varint(number):
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def avro_string(text):
    return varint(2 * len(text.encode())) + text.encode()


def avro_record(name, fields):
    return {"type": "record", "name": name, "fields": [{"name": n, "type": t} for n, t in fields.items()]}


def produce(k, topic, records):
    """Creates the topic. A record is a value, or the arguments of Producer.produce."""
    k.on_cluster("topic", "create", topic)
    producer = confluent_kafka.Producer({"bootstrap.servers": k.kafka_servers, "enable.idempotence": True})
    for record in records:
        producer.produce(topic, **(record if isinstance(record, dict) else {"value": record}))
    c.require(producer.flush(c.DEADLINE) == 0, "records were not acknowledged")


class Handler(http.server.BaseHTTPRequestHandler):
    def segments(self):
        return [urllib.parse.unquote(one) for one in self.path.partition("?")[0].split("/")[1:]]

    def respond(self, document):
        status = 200 if document else 404
        if self.headers["Authorization"] != self.server.authorization:
            status = 401
        self.send_response(302 if self.server.moved_to else status)
        if self.server.moved_to:
            self.send_header("Location", self.server.moved_to + self.path)
        self.end_headers()
        self.wfile.write(json.dumps(document or {"error_code": 40403, "message": "not found"}).encode())

    def do_GET(self):
        self.server.requests += 1
        if self.server.proxy_errors:
            self.send_error(self.server.proxy_errors.pop())
            return
        self.respond(self.server.documents.get(tuple(self.segments())))

    def do_POST(self):
        body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        self.respond(self.server.register(self.segments()[1], body))

    def log_message(self, *_):
        pass


class Registry(http.server.ThreadingHTTPServer):
    """Each subject has one version."""

    def __init__(self):
        super().__init__(("127.0.0.1", 0), Handler)
        self.documents, self.requests, self.authorization, self.moved_to = {}, 0, None, None
        self.proxy_errors = []  # the statuses of the next downloads
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.settings = {"schema.registry.url": self.url}
        self.flags = ("--decode", "--schema-registry", self.url)
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()

    def register(self, subject, body):
        fresh = body | {"id": len(self.documents) // 2 + 1, "subject": subject, "version": 1}
        document = self.documents.setdefault(("subjects", subject, "versions", "1"), fresh)
        self.documents["schemas", "ids", str(document["id"])] = document
        return document

    def add(self, schema, kind="AVRO", subject=None, references=()):
        """Returns the five bytes that its records begin with."""
        body = {
            "schema": schema if kind == "PROTOBUF" else json.dumps(schema),
            "schemaType": kind,
            "references": [{"name": name, "subject": name, "version": 1} for name in references],
        }
        return self.register(subject or str(len(self.documents)), body)["id"].to_bytes(5)
