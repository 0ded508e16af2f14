"""Reads the tables that tools/generate-reference needs from the broker's sources.

Each reader raises SourceError if it no longer understands its file.
"""

import ast
import re
from dataclasses import dataclass
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
STRINGS = r'(?:"(?:[^"\\]|\\.)*"\s*)+'


class SourceError(Exception):
    pass


def source(path: str) -> str:
    return (ROOT / path).read_text(encoding="utf-8")


def find(pattern: str, text: str, what: str) -> list[re.Match[str]]:
    found = list(re.finditer(pattern, text, re.DOTALL))
    if not found:
        raise SourceError(f"cannot find {what}: adapt tools/reference_sources.py")
    return found


def require_count(found: int, written: int, what: str) -> None:
    if found != written:
        raise SourceError(f"understood {found} of {written} {what}: adapt tools/reference_sources.py")


def joined(literals: str) -> str:
    """The value of adjacent C++ string literals."""
    return str(ast.literal_eval(f"({literals})"))


def bracketed(text: str, opening: int) -> str:
    """What is between the bracket at `opening` and its partner."""
    depth = 0
    for token in re.finditer(r'"(?:[^"\\]|\\.)*"|//[^\n]*|[(){}]', text[opening:]):
        depth += (token[0] in "({") - (token[0] in ")}")
        if depth == 0:
            return text[opening + 1 : opening + token.start()]
    raise SourceError(f"unbalanced brackets at {text[opening : opening + 40]!r}")


def block_after(pattern: str, text: str, what: str) -> str:
    """`pattern` ends with the block's opening bracket."""
    return bracketed(text, find(pattern, text, what)[0].end() - 1)


def setting_rows() -> list[str]:
    body = block_after(r"table = \{", source("broker/common/broker_settings.cc"), "the broker settings")
    return [bracketed(body, match.end() - 1) for match in find(r"\n {6}\{", body, "their rows")]


def reloadable_settings() -> set[str]:
    return {
        find(r'"([\w.]+)"', row, "a setting's name")[0][1]
        for row in setting_rows()
        if re.search(r"\b(reloadable<|kReloadedByCode)", row)
    }


@dataclass
class Event:
    name: str
    level: str


def events() -> list[Event]:
    text = source("broker/common/event_kinds.h")
    found = find(r'EventKind k\w+\{\s*"([a-z-]+)",\s*LogLevel::k(\w+)', text, "the events")
    require_count(len(found), text.count("constexpr EventKind"), "events")
    return [Event(match[1], match[2].lower()) for match in found]


@dataclass(order=True)
class Condition:
    name: str
    runbook: str
    meaning: str


def conditions() -> list[Condition]:
    rows = block_after(r"kConditionKinds\[\] = \{", source("base/conditions/kinds.h"), "kConditionKinds")
    found = find(rf'\{{"([a-z-]+)",\s*"([^"]+)",\s*({STRINGS})', rows, "the conditions")
    require_count(len(found), rows.count('{"'), "conditions")
    return sorted(Condition(match[1], match[2], joined(match[3])) for match in found)


@dataclass
class Metric:
    name: str
    help: str
    labels: list[str]
    counter: str = ""  # its name in `strandlog status`

    @property
    def type(self) -> str:
        if self.name.endswith("_duration_seconds"):
            return "histogram"
        return "counter" if self.name.endswith("_total") else "gauge"


def metrics() -> list[Metric]:
    text = source("broker/http/metrics_page.cc")
    rows = block_after(r"kStatusMetrics\[\] = \{", source("broker/common/counters.h"), "kStatusMetrics")
    found = [
        Metric(match[2], joined(match[3]), [], match[1])
        for match in find(rf'\{{"(\w+)",\s*"(\w+)",\s*({STRINGS})\}}', rows, "the status metrics")
    ]
    require_count(len(found), rows.count('{"'), "status metrics")
    calls = find(rf'out\.add(\()\s*"(\w+)",\s*({STRINGS})', text, "the calls of MetricWriter::add")
    require_count(len(calls), text.count("out.add(") - 1, "metrics")  # one call adds kStatusMetrics
    for call in calls:
        arguments = bracketed(text, call.start(1))
        if arguments.endswith("labels"):
            arguments = bracketed(text, text.index("{", text.rindex("labels = ", 0, call.start())))
        found.append(Metric(call[2], joined(call[3]), re.findall(r'\{"(\w+)",', arguments)))
    return sorted(found, key=lambda metric: metric.name)


@dataclass
class TopicConfig:
    name: str
    values: str | tuple[int, int]  # a text, or the least and the most
    default: str | None  # None: the broker setting of that name
    has_effect: bool


def integer(expression: str, declarations: str) -> int:
    """Evaluates a literal, a limit like INT64_MAX, a left shift, or a constant of `declarations`."""
    expression = re.sub(r"int64_t\{(\d+)\}", r"\1", expression.strip()).replace("'", "")
    if limit := re.fullmatch(r"INT(32|64)_(MIN|MAX)", expression):
        size = 1 << int(limit[1]) - 1
        return size - 1 if limit[2] == "MAX" else -size
    if number := re.fullmatch(r"(-?\d+)u?(?: << (\d+))?", expression):
        return int(number[1]) << int(number[2] or 0)
    value = find(rf"\b{re.escape(expression)} = ([^;]+);", declarations, f"the value of {expression}")
    return integer(value[0][1], declarations)


def topic_configs() -> list[TopicConfig]:
    text = source("broker/common/topic_config_table.h")
    declarations = text + source("broker/common/topic_settings.h")
    found = []
    for match in find(r'(\{)\.name = "([\w.]+)"', text, "the topic configs"):
        fields = dict(re.findall(r'\.(\w+) =\s*("[^"]*"|[^,]+)', bracketed(text, match.start(1))))
        values: str | tuple[int, int] = (
            joined(fields["values"])
            if "values" in fields
            else (
                integer(fields.get("min", "0"), declarations),
                integer(fields.get("max", "INT64_MAX"), declarations),
            )
        )
        default = None if "broker_fallback" in fields else joined(fields.get("fallback", '""'))
        found.append(TopicConfig(match[2], values, default, "has_effect" not in fields))
    return found


@dataclass
class GroupConfig:
    name: str
    type: str
    range: tuple[int, int]
    default: str


def group_configs() -> list[GroupConfig]:
    text = source("broker/common/dynamic_config_table.h")
    names = dict(re.findall(r'(k\w+) = "([\w.]+)";', text + source("wire/queue/messages.h")))
    pattern = (
        r'\{kGroup,\s*(?:wire::)?"?([\w.]+)"?,\s*k(\w+)'
        r'(?:,\s*([^,}]+),\s*([^,}]+))?(?:,\s*"(\w*)")?(?:,\s*kLevel\w+)?\}'
    )
    rows = find(pattern, text, "the group configs")
    require_count(len(rows), text.count("{kGroup,"), "group configs")
    return [
        GroupConfig(
            str(names.get(row[1], row[1])),
            row[2].lower(),
            (integer(row[3] or "0", text), integer(row[4] or "INT32_MAX", text)),
            row[5] or "",
        )
        for row in rows
    ]


def reported_broker_configs() -> list[str]:
    body = block_after(r"broker_configs\([^)]*\) \{", source("broker/api/topic_configs.cc"), "broker_configs")
    fixed = [match[1] for match in find(r'\{"([\w.]+)",', body, "the broker configs")]
    return sorted(fixed + re.findall(r'\{"([\w.]+)", k\w+\}', "".join(setting_rows())))


@dataclass
class KafkaApi:
    name: str
    key: int
    first: int
    last: int
    elements: int


def kafka_apis() -> list[KafkaApi]:
    text = source("wire/kafka/protocol.txt")
    found = find(r"\napi (\w+) (\d+) (\d+)-(\d+) flexible \w+ elements (\d+)", text, "the Kafka APIs")
    require_count(len(found), text.count("\napi "), "Kafka APIs")
    apis = [KafkaApi(match[1], *map(int, match.groups()[1:])) for match in found]
    return sorted(apis, key=lambda api: api.key)


# The resource that a function checks an operation on.
RESOURCES = {
    "cluster": ("on_cluster", "cluster"),
    "topic": ("on_topic", "on_topics", "on_all_topics", "on_items", "on_partitions", "topic", "may"),
    "group": ("on_group", "on_groups", "group"),
    "transactional ID": ("transactional_id",),
}
# Functions that name the operation themselves.
FIXED_CHECKS = (
    "on_transaction",
    "may_write_in",
    "on_acls",
    "on_heartbeat",
    "on_share_session",
    "on_group_configs",
)

Checks = set[tuple[str, str]]  # operations, each with its resource or ""


def checks_in(body: str, text: str) -> Checks:
    found: Checks = set()
    for match in re.finditer(r"Operation::k(\w+)", body):
        call = re.search(r"(\w+)(?:<[\w:]+>)?\([^(){}]*$", body[: match.start()])
        resource = next((name for name, callers in RESOURCES.items() if call and call[1] in callers), "")
        found.add((re.sub(r"(?<=.)([A-Z])", r"-\1", match[1]).lower(), resource))
    if "may_see_topic(" in body:
        found.add(("describe", "topic"))
    for name in FIXED_CHECKS:
        if name + "(" in body:
            found |= checks_in(block_after(rf"\b{name}\([^()]*\) const \{{", text, name), text)
    return found


def rules_in(path: str, signature: str) -> dict[str, Checks]:
    text = source(path)
    signature += r"(?:Request)?&[\w ]*\)(?: const)? \{"
    return {
        match[1]: checks_in(bracketed(text, match.end() - 1), text)
        for match in find(signature, text, f"the rules of {path}")
    }


def kafka_rules() -> dict[str, Checks]:
    rules = rules_in("broker/kafka/access_screen.cc", r"\brule\(\s*kafka::(\w+?)")
    for name in re.findall(r"\nprivate api (\w+)", source("wire/kafka/protocol.txt")):
        del rules[name]
    require_count(len(rules), len(kafka_apis()), "access rules of Kafka requests")
    return rules


def native_rules() -> dict[str, Checks]:
    """By the request's name in the schema."""
    rules = rules_in("broker/api/access_rules.cc", r"\bcheck\(\s*(?:const )?wire::(\w+?)")
    schema = source("wire/schema/client.capnp")
    union = block_after(r"\nstruct Request \{.*?body :union [^{]*\{", schema, "the native requests")
    require_count(len(rules), len(re.findall(r"\w+ @\d+", union)), "access rules of native requests")
    return {name[0].lower() + name[1:]: checks for name, checks in rules.items()}
