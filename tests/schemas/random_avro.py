"""Random Avro schemas, each with a function that makes values for it."""

import decimal
import math

from registry import avro_record

DAY_MS = 86_400_000
YEARS_1_TO_9999 = -719_162, 2_932_896


class RandomAvro:
    def __init__(self, dice):
        self.dice, self.named, self.names = dice, [], 0

    def text(self):
        return "".join(self.dice.choices('ab "\\\n\0ö€😀', k=self.dice.randrange(8)))

    def integer(self, bits):
        edges = -(2 ** (bits - 1)), 2 ** (bits - 1) - 1
        return self.dice.choice((*edges, self.dice.randint(*edges))) >> self.dice.randrange(bits)

    def amount(self, scale):
        return decimal.Decimal(f"{self.integer(100)}e-{scale}")

    def primitive(self):
        dice = self.dice
        makers = {
            "null": lambda: None,
            "boolean": lambda: dice.random() < 0.5,
            "int": lambda: self.integer(32),
            "long": lambda: self.integer(64),
            "float": lambda: dice.randint(-9999, 9999) / 4,  # the same digits as a float and as a double
            "double": lambda: dice.choice((math.nan, -math.inf, dice.random() * 10.0 ** self.integer(9))),
            "bytes": lambda: dice.randbytes(dice.randrange(9)),
            "string": self.text,
        }
        name = dice.choice(list(makers))
        return dice.choice((name, {"type": name})), makers[name]

    def logical(self):
        ranges = {
            ("int", "date"): YEARS_1_TO_9999,
            ("int", "time-millis"): (0, DAY_MS),
            ("long", "time-micros"): (0, DAY_MS * 1000),
        }
        for unit, per_day in (("millis", DAY_MS), ("micros", DAY_MS * 1000)):
            for name in ("timestamp", "local-timestamp"):
                ranges["long", f"{name}-{unit}"] = [days * per_day for days in YEARS_1_TO_9999]
        (kind, name), bounds = self.dice.choice(list(ranges.items()))
        return {"type": kind, "logicalType": name}, lambda: self.dice.randrange(*bounds)

    def definition(self, kind, depth, space):
        self.names += 1
        name, own = f"T{self.names}", self.dice.choice((space, "a", "a.b"))
        spellings = [{"name": f"{own}.{name}"}, {"name": name, "namespace": own}]
        naming = {"name": name} if own == space else self.dice.choice(spellings)
        size = self.dice.randrange(5)
        if kind == "enum":
            schema, make = {"type": kind, "symbols": list("ABC")}, lambda: self.dice.choice("ABC")
        elif kind == "fixed":
            schema, make = {"type": kind, "size": size + 1}, lambda: self.dice.randbytes(size + 1)
        else:
            fields = {f"f{number}": self.any(depth - 1, own) for number in range(size)}
            types = {field: pair[0] for field, pair in fields.items()}
            schema, make = avro_record(name, types), lambda: {key: pair[1]() for key, pair in fields.items()}
        self.named.append((own, name, make))
        return schema | naming, make

    def container(self, kind, depth, space):
        inner, make = self.any(depth - 1, space)
        count = self.dice.randrange(4)
        if kind == "map":
            return {"type": kind, "values": inner}, lambda: {self.text(): make() for _ in range(count)}
        if kind == "array" or isinstance(inner, list) or inner in ("null", {"type": "null"}):
            return {"type": "array", "items": inner}, lambda: [make() for _ in range(count)]
        return self.dice.sample(["null", inner], 2), lambda: self.dice.choice((None, make()))

    def any(self, depth, space):
        leaves = ["primitive"] * 3 + ["logical", "decimal", "enum", "fixed", "reference"]
        kind = self.dice.choice(leaves + ["record", "record", "array", "map", "union"] * depth)
        if kind in ("enum", "fixed", "record"):
            return self.definition(kind, depth, space)
        if kind in ("array", "map", "union"):
            return self.container(kind, depth, space)
        if kind == "decimal":
            scale = self.dice.randrange(38)
            schema = {"type": "bytes", "logicalType": kind, "precision": 38, "scale": scale}
            return schema, lambda: self.amount(scale)
        if kind == "reference" and self.named:
            own, name, make = self.dice.choice(self.named)
            return name if own == space else f"{own}.{name}", make
        return self.logical() if kind == "logical" else self.primitive()

    def root(self):
        schema, make = self.any(4, "top")
        return avro_record("top.Root", {"value": schema}), lambda: {"value": make()}
