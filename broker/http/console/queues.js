// The pages and actions of queues.
import {get, post} from "./api.js";
import {action} from "./dialog.js";
import {table} from "./table.js";
import {addressWith, badge, card, count, el, heading, input, link, muted, pathOf, tiles, time} from "./ui.js";

const STATES = ["waiting", "in_flight", "delayed", "dying", "dead"];
const PAUSED = "share.paused";

function age(ms) {
  const [size, unit] = [[86400e3, "d"], [3600e3, "h"], [60e3, "min"]].find(([one]) => ms >= 2 * one) ?? [1e3, "s"];
  return ms ? `${Math.round(ms / size)} ${unit}` : "-";
}

export async function queues() {
  const found = await get("queues");
  return [el("h1", {}, "Queues"), card(null,
    found.complete ? null : el("p", {}, badge("warn", "Some queues or partitions are missing from this list.")),
    table([
      ["Queue", row => link(row.queue, "queues", row.queue)],
      ["Topics", row => el("span", {}, ...row.topics.flatMap(topic => [link(topic, "topics", topic), " "]))],
      ["Workers", row => count(row.member_count), "number"],
      ["Waiting", row => count(row.waiting), "number"],
      ["In flight", row => count(row.in_flight), "number"],
      ["Delayed", row => count(row.delayed), "number"],
      ["Dead", row => count(row.dead) + (row.dying ? ` (+${count(row.dying)} unwritten)` : ""), "number"],
      ["Revivable", row => count(row.revivable), "number"],
      ["Oldest", row => age(row.oldest_ms), "number"],
    ], found.queues, "There are no queues."))];
}

/** An action without fields of its own. */
const confirmed = (label, kind, effect, apply) =>
  action({label, kind, fields: () => el("p", {}, effect), plan: () => ({effect: el("p", {}, effect), apply})});

const setConfigs = (name, configs) => post(pathOf("queues", name, "configs"), {configs});

function configAction(name, label, kind, config = "", value = "") {
  return action({
    label, kind, title: `Change a config of ${name}`,
    fields: () => [input("Config", "config", {value: config, required: ""}),
                   input("Value (empty restores Kafka's default)", "value", {value})],
    plan(values) {
      const [key, text] = [values.config.trim(), values.value.trim() || null];
      return {
        effect: el("p", {}, text === null ? `Remove ${key}.` : `Set ${key} to ${text}.`),
        apply: () => setConfigs(name, {[key]: text}).then(() => `Changed ${key}.`),
      };
    },
  });
}

async function redrive(name, body) {
  const {redriven, missing} = await post(pathOf("queues", name, "redrive"), body);
  const rest = ` The records of ${count(missing)} more are deleted. The command "strandlog queue redrive" ` +
               "returns those that have a dead letter.";
  return `Jobs returned to the queue: ${count(redriven)}.${missing ? rest : ""}`;
}

const purge = (name, dead) =>
  post(pathOf("queues", name, "purge"), {dead}).then(({purged}) => `Jobs purged: ${count(purged)}.`);

const FOUND = {
  cancel: {
    waiting: "Cancelled.",
    may_have_started: "Cancelled, but a worker may have started it.",
    running: "It is running, and will not be retried.",
    finished: "It had finished.",
  },
  "make-due": {
    waiting: "It is due now.",
    may_have_started: "It is due now, and a worker may have started it.",
    running: "It is running already.",
    finished: "It had finished.",
  },
};
const changeJob = (name, verb, job) => post(pathOf("queues", name, verb), job).then(({was}) => FOUND[verb][was]);

/** For any job, also one that the table shows only together with others. */
function jobAction(name, topics, label, verb) {
  return action({
    label, kind: "plain", title: `${label} in ${name}`,
    fields: () => [input("Topic", "topic", {value: topics[0] ?? "", required: ""}),
                   input("Key (needs the topic's index of keys)", "key"),
                   input("Or partition", "partition", {type: "number", min: 0}),
                   input("and offset", "offset", {type: "number", min: 0})],
    plan({topic, key, partition, offset}) {
      const number = text => text === "" ? null : Number(text);
      const job = {topic: topic.trim(), key: key || null, partition: number(partition), offset: number(offset)};
      const which = key ? `the unfinished jobs with the key ${key}` : `${job.topic}/${partition}@${offset}`;
      return {effect: el("p", {}, `${label}: ${which}.`), apply: () => changeJob(name, verb, job)};
    },
  });
}

function jobTable(name, jobs) {
  const label = job => `${job.topic}/${job.partition}@${job.offset}${job.last_offset > job.offset ? `-${job.last_offset}` : ""}`;
  const recordLink = job => el("a",
    {href: `#/${pathOf("topics", job.topic, "records")}?partition=${job.partition}&offset=${job.offset}`}, label(job));
  const holder = job => job.member ? job.client + (job.host ? ` at ${job.host}` : "") : job.state === "in_flight" ? muted("gone") : "-";
  const redriveJob = job => {
    const {topic, partition, offset, last_offset} = job;
    return confirmed("Redrive", "small", `Run ${label(job)} again.`, () => redrive(name, {topic, partition, offset, last_offset}));
  };
  const jobActions = job => {
    if (job.state === "dead") return redriveJob(job);
    if (job.last_offset > job.offset || job.state === "dying") return "";
    const position = {topic: job.topic, partition: job.partition, offset: job.offset};
    const makeDue = confirmed("Make due", "small", `End the delay of ${label(job)}.`, () => changeJob(name, "make-due", position));
    const cancel = confirmed("Cancel job", "small", `Never deliver ${label(job)} again.`, () => changeJob(name, "cancel", position));
    return el("span", {}, job.state === "delayed" ? makeDue : null, " ", cancel);
  };
  const priority = ["Priority", job => String(job.priority ?? "-"), "number"];
  return table([
    ["Jobs", recordLink],
    ["Count", job => count(job.count), "number"],
    ["State", job => badge(job.state)],
    ...jobs.some(job => job.priority !== null) ? [priority] : [],
    ["Deliveries", job => count(job.deliveries), "number"],
    ["Failures", job => count(job.failures), "number"],
    ["Until", job => job.until_ms ? time(job.until_ms) : "-"],
    ["Holder", holder],
    ["", jobActions],
  ], jobs, "There are no such jobs.");
}

export async function queue(query, name) {
  const state = STATES.find(one => one === query.get("state")) ?? "";
  const found = await get(state ? pathOf("queues", name, "jobs", state) : pathOf("queues", name));
  const isPaused = found.configs[PAUSED]?.toLowerCase() === "true";
  const filter = one => one === state ? el("strong", {}, one.replace("_", " ") || "all")
    : el("a", {href: addressWith(query, {state: one, page: 1})}, one.replace("_", " ") || "all");
  return [
    heading([found.queue, " ", isPaused ? badge("paused") : null],
      isPaused ? confirmed("Resume", "", "Deliver jobs again.", () => setConfigs(name, {[PAUSED]: null}).then(() => "Resumed."))
        : confirmed("Pause", "", "Stop delivering jobs. Those in flight can finish.",
                    () => setConfigs(name, {[PAUSED]: true}).then(() => "Paused.")),
      confirmed("Redrive all", "", "Run all dead jobs again.", () => redrive(name, {})),
      jobAction(name, found.topics, "Cancel a job", "cancel"),
      jobAction(name, found.topics, "Make a job due", "make-due"),
      confirmed("Purge", "plain", "End all waiting and delayed jobs without running them. This cannot be undone.",
                () => purge(name, false)),
      confirmed("Purge dead", "plain", "Forget all dead jobs, so that no redrive returns them.", () => purge(name, true))),
    found.complete ? null : el("p", {}, badge("warn", "Some partitions are missing from this page.")),
    tiles([["Workers", count(found.member_count)], ["Waiting", count(found.waiting)], ["In flight", count(found.in_flight)],
           ["Delayed", count(found.delayed)], ["Revivable", count(found.revivable)]]),
    card("Jobs", el("p", {class: "tools"}, ["", ...STATES].map(filter), muted("The first 100 rows of each partition")),
         jobTable(name, found.jobs)),
    card("Configs", table([
      ["Config", ([config]) => config],
      ["Value", ([, value]) => value],
      ["", ([config, value]) => configAction(name, "Change", "small", config, value)],
    ], Object.entries(found.configs), "The queue has Kafka's defaults.", {part: "configs"}), el("p", {}, configAction(name, "Set a config", "small"))),
  ];
}
