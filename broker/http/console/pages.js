// The pages that refresh by themselves. Each returns its elements.
import {changeSetting, createTopic, produceRecord, resetOffsets} from "./actions.js";
import {HISTORY_MS, get, rates, sampleBrokers} from "./api.js";
import {conditionTable} from "./health.js";
import {table} from "./table.js";
import {badge, bytes, card, chart, count, duration, el, heading, link, muted, pathOf, settingValue, tiles, time} from "./ui.js";

const perSecond = value => `${bytes(value)}/s`;
const partitionLink = row => link(`${row.topic}/${row.partition}`, "topics", row.topic);

function brokerState(broker) {
  if (!broker.alive || !broker.state) return badge("unreachable");
  return [
    broker.state !== "ready" ? [badge("starting", "not ready"), muted(broker.state)]
      : badge(broker.lost_replicas > 0 ? "rebuilding" : "alive"),
    broker.wanted === "active" ? null : badge(broker.wanted),
    broker.controller ? badge("controller") : null,
  ];
}

function brokerTable(brokers, moreColumns = []) {
  const rate = counter => broker =>
    perSecond(rates(counter, other => other.broker === broker.broker).at(-1)?.[1] ?? 0);
  return table([
    ["Broker", broker => broker.broker],
    ["State", brokerState],
    ["Address", broker => broker.address],
    ...moreColumns,
    ["Leaders", broker => count(broker.leaders), "number"],
    ["Replicas", broker => count(broker.replicas), "number"],
    ["Produced", rate("produce_bytes_total"), "number"],
    ["Fetched", rate("fetch_bytes_total"), "number"],
    ["Disk free", broker => bytes(broker.counters.disk_free_bytes), "number"],
  ], brokers, "This broker knows no brokers yet.");
}

function rebuildTable(rebuilds) {
  const progress = row => row.bytes_wanted === null ? null
    : el("progress", {value: row.bytes, max: Math.max(row.bytes_wanted, 1)});
  return table([
    ["Partition", partitionLink],
    ["Kind", row => row.kind],
    ["From", row => row.from ?? "-"],
    ["To", row => row.to ?? "-"],
    ["State", row => badge(row.state)],
    ["Progress", progress],
    ["Copied", row => `${bytes(row.bytes)} of ${bytes(row.bytes_wanted)}`, "number"],
  ], rebuilds, "No replica is being rebuilt or moved.", {part: "rebuilds"});
}

export async function overview() {
  const health = await get("health");
  const conditions = health.conditions ?? [];
  const others = health.reasons.filter(reason => !conditions.some(({runbook}) => reason.endsWith(`[${runbook}]`)));
  const reasons = health.reasons.length === 0 ? null : card(badge(health.state),
    el("ul", {}, others.map(reason => el("li", {}, reason))), conditionTable(conditions));
  if (!health.cluster) return [reasons];
  const [brokers, {total, rebuilds}] = await Promise.all([sampleBrokers(), get("rebuilds")]);
  return [
    tiles([
      ["Brokers alive", `${health.brokers_alive} of ${health.brokers}`],
      ["Partitions", count(health.partitions)],
      ["Under-replicated", count(health.under_replicated)],
      ["Without a leader", count(health.leaderless)],
      ["Controller", health.controller ? `broker ${health.controller}` : "none"],
    ]),
    reasons,
    el("div", {class: "columns wide"},
       chart("Produced", rates("produce_bytes_total"), perSecond, "accent", HISTORY_MS),
       chart("Records", rates("produce_records_total"), rate => `${count(Math.round(rate))}/s`, "good", HISTORY_MS),
       chart("Fetched", rates("fetch_bytes_total"), perSecond, "second", HISTORY_MS)),
    card("Brokers", brokerTable(brokers)),
    total === 0 ? null : card(link(`Rebuilds and moves (${total})`, "rebuilds"), rebuildTable(rebuilds)),
  ];
}

export async function brokers() {
  return [el("h1", {}, "Brokers"), card(null, brokerTable(await sampleBrokers(), [
    ["Kafka address", broker => broker.kafka_address || "-"],
    ["Rack", broker => broker.rack || "-"],
    ["Version", broker => broker.version],
  ]))];
}

function topicState(topic) {
  if (topic.leaderless > 0) return badge("unavailable", `${topic.leaderless} without a leader`);
  if (topic.under_replicated > 0) return badge("degraded", `${topic.under_replicated} under-replicated`);
  return badge("healthy");
}

export async function topics() {
  const rows = (await get("topics")).topics.sort((a, b) => a.internal - b.internal);
  return [heading("Topics", link("Topic defaults", "defaults"), createTopic()), card(null, table([
    ["Topic", topic => [link(topic.topic, "topics", topic.topic), " ", topic.internal ? badge("internal") : null]],
    ["State", topicState],
    ["Partitions", topic => count(topic.partition_count), "number"],
    ["Replication", topic => topic.replication, "number"],
    ["Records", topic => count(topic.records), "number"],
    ["Size", topic => bytes(topic.bytes), "number"],
  ], rows, "There are no topics."))];
}

/** A topic without a name stands for the cluster's defaults. */
function settingTable(topic, settings) {
  // The API lists it only where it is set, because Kafka has no such config.
  const protection = {name: "deletion.protection", value: "false", source: "default", has_effect: true};
  if (topic.topic && !settings.some(({name}) => name === protection.name)) settings.unshift(protection);
  const rank = setting => setting.source === (topic.topic ? "topic" : "cluster") ? 0 : setting.has_effect ? 1 : 2;
  return table([
    ["Setting", setting => [setting.name, " ", setting.has_effect ? null : badge("no effect")]],
    ["Value", setting => settingValue(setting.name, setting.value)],
    ["Set by", setting => setting.source === "default" ? muted("default") : badge(setting.source)],
    ["", setting => topic.internal ? null : changeSetting(topic.topic, setting), "number"],
  ], settings.sort((a, b) => rank(a) - rank(b)), "", {part: "settings"});
}

export async function defaults() {
  return [el("h1", {}, "Topic defaults"), card(null, settingTable({}, (await get("settings")).settings))];
}

export async function topic(query, name) {
  const found = await get(pathOf("topics", name));
  // The user may lack the permission for one part.
  const part = (view, show) => get(pathOf("topics", name, view)).then(show, error => muted(error.message));
  const [groups, settings] = await Promise.all([
    part("groups", response => groupTable(response, {part: "groups"})),
    part("settings", response => settingTable(found, response.settings))]);
  const replicasOn = broker => partition => partition.replicas
    .filter(replica => replica.broker === broker)
    .map(replica => badge(broker === partition.leader && replica.state === "in_sync" ? "leader" : replica.state));
  const browse = partition => found.internal ? null
    : el("a", {href: `#/${pathOf("topics", name, "records")}?partition=${partition.partition}`}, "Records");
  const ifAny = (title, key) => found.partitions.some(partition => partition[key] !== null)
    ? [[title, partition => count(partition[key]), "number"]] : [];
  const remote = found.partitions.reduce((sum, partition) => sum + partition.remote_bytes, 0);
  const ifTiered = column => remote > 0 ? [column] : [];
  const size = remote > 0 ? "Local size" : "Size";
  return [
    heading([found.topic, " ", topicState(found)],
            found.internal ? null : [link("Browse and search", "topics", name, "search"), produceRecord(name)]),
    tiles([["Partitions", count(found.partition_count)], ["Replication", found.replication],
           ["Records", count(found.records)], [size, bytes(found.bytes)], ...ifTiered(["Remote size", bytes(remote)])]),
    card("Replica map", table([
      ["Partition", partition => partition.partition],
      ...found.brokers.map(broker => [`Broker ${broker}`, replicasOn(broker)]),
      ["Start", partition => count(partition.start), "number"],
      ...ifTiered(["Local start", partition => count(partition.local_start), "number"]),
      ...ifAny("Compacted below", "compacted_to"),
      ...ifAny("Open transaction at", "first_open_transaction"),
      ["End", partition => count(partition.end), "number"],
      [size, partition => bytes(partition.bytes), "number"],
      ...ifTiered(["Remote size", partition => bytes(partition.remote_bytes), "number"]),
      ["", browse],
    ], found.partitions, "", {part: "partitions"})),
    card("Consumer groups", groups),
    card("Settings", settings),
  ];
}

const UNREAD_COLUMNS = [
  ["Oldest unread", row => duration(row.oldest_unread_ms), "number"],
  ["Expired unread", row => row.expired ? badge("warn", count(row.expired)) : count(row.expired), "number"],
];

function groupTable(found, options) {
  return [
    found.complete ? null : el("p", {}, badge("warn", "Some groups are missing from this list.")),
    table([
      ["Group", group => link(group.group, "groups", group.group)],
      ["State", group => badge(group.state)],
      ["Topics", group => group.topics.join(", ")],
      ["Coordinator", group => group.coordinator, "number"],
      ["Members", group => count(group.member_count), "number"],
      ["Lag", group => count(group.lag), "number"],
      ...UNREAD_COLUMNS,
    ], found.groups, "There are no consumer groups.", options)];
}

export async function groups() {
  return [el("h1", {}, "Consumer groups"), card(null, groupTable(await get("groups")))];
}

export async function group(query, name) {
  const found = await get(pathOf("groups", name));
  return [
    heading([found.group, " ", badge(found.state)],
            resetOffsets(name, [...new Set(found.offsets.map(row => row.topic))])),
    tiles([["Lag", count(found.lag)], ["Oldest unread", duration(found.oldest_unread_ms)], ["Members", count(found.member_count)],
           ["Coordinator", `broker ${found.coordinator}`]]),
    card("Offsets", table([
      ["Partition", partitionLink],
      ["Member", row => row.member || "-"],
      ["Committed", row => count(row.committed), "number"],
      ["End", row => count(row.end), "number"],
      ["Lag", row => count(row.lag), "number"],
      ...UNREAD_COLUMNS,
    ], found.offsets, "The group has not committed any offsets.", {part: "offsets"})),
    card("Members", table([
      ["Member", member => member.id],
      ["Client", member => member.client],
      ["Host", member => member.host || "-"],
      ["Topics", member => member.topics.join(", ")],
    ], found.members, "The group has no members.", {part: "members"})),
  ];
}

export async function transactions() {
  const found = await get("transactions");
  return [el("h1", {}, "Transactions"), card(null,
    found.complete ? null : el("p", {}, badge("warn", "Some transactional IDs are missing from this list.")),
    table([
      ["Transactional ID", row => row.transactional_id],
      ["State", row => badge(row.state)],
      ["Open since (UTC)", row => row.started_ms === null ? "-" : time(row.started_ms)],
      ["Timeout", row => `${row.timeout_ms / 1000} s`, "number"],
      ["Producer ID", row => row.producer_id, "number"],
      ["Epoch", row => row.epoch, "number"],
    ], found.transactions, "There are no transactional IDs."))];
}

export async function rebuilds() {
  const unknown = error => ({state: "unknown", reason: error.message, moves: []});
  const [found, balance] = await Promise.all([get("rebuilds"), get("balance").catch(unknown)]);
  return [
    el("h1", {}, "Rebuilds and moves"),
    card(found.total ? `In progress (${count(found.total)})` : "In progress", rebuildTable(found.rebuilds)),
    card("Balancer", el("p", {}, badge(balance.state), " ", balance.reason), table([
      ["Partition", partitionLink],
      ["From", move => move.from],
      ["To", move => move.to],
      ["Size", move => bytes(move.bytes), "number"],
    ], balance.moves.filter(move => !move.running), "No moves are planned.", {part: "moves"})),
  ];
}

export async function connections() {
  const found = await get("connections");
  return [el("h1", {}, "Connections"), card(null,
    found.complete ? null : el("p", {}, badge("warn", "Some connections are missing from this list.")),
    table([
      ["Client", row => row.client || "-"],
      ["User", row => row.user || "-"],
      ["Host", row => row.host || "-"],
      ["Protocol", row => row.protocol],
      ["Broker", row => row.broker, "number"],
      ["Age", row => duration(row.age_ms), "number"],
      ["Idle", row => duration(row.idle_ms), "number"],
      ["Requests", row => count(row.requests), "number"],
    ], found.connections, "No client is connected."))];
}

export async function events() {
  const fields = event => Object.entries(event.fields).map(([key, value]) => `${key}=${value}`).join(" ");
  return [el("h1", {}, "Events"), card(null, table([
    ["Time (UTC)", event => time(event.time_ms)],
    ["Broker", event => event.broker],
    ["Event", event => badge(event.level, event.name)],
    ["Details", event => [event.text, el("div", {class: "muted"}, fields(event))]],
  ], (await get("events")).events, "There are no events."))];
}

export async function access() {
  const [{users}, {acls}] = await Promise.all([get("users"), get("acls")]);
  return [
    el("h1", {}, "Users and ACLs"),
    card("Users", table([
      ["User", user => [user.user, " ", user.administrator ? badge("administrator") : null]],
      ["Password", user => user.mechanisms.join(", ") || "-"],
      ["Certificate", user => user.certificate ? "yes" : "-"],
      ["Keys", user => user.key_count, "number"],
    ], users, "There are no users.", {part: "users"})),
    card("ACLs", table([
      ["User", acl => acl.user],
      ["Permission", acl => badge(acl.permission)],
      ["Operation", acl => acl.operation],
      ["Resource", acl => acl.resource],
      ["Name", acl => acl.name],
      ["Pattern", acl => acl.pattern],
      ["Host", acl => acl.host],
    ], acls, "There are no ACLs.", {part: "acls"})),
  ];
}
