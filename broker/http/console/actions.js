// The changes that the console can make. Each function returns a button.
import {post} from "./api.js";
import {action} from "./dialog.js";
import {table} from "./table.js";
import {badge, bytes, count, el, input, muted, pathOf, select, settingValue} from "./ui.js";

const textArea = (label, name, rows) => el("label", {}, label, el("textarea", {name, rows, spellcheck: false}));
const numberOrNone = text => text === "" ? undefined : Number(text);
const summary = entries => el("dl", {}, entries.map(([name, value]) =>
  [el("dt", {class: "muted"}, name), el("dd", {class: "data"}, value)]));

function parsePairs(text) {
  const pairs = new Map();
  for (const line of text.split("\n").filter(line => line.trim())) {
    const at = line.indexOf("=");
    const name = line.slice(0, at).trim();
    if (at < 0 || !name) throw new Error(`Expected NAME=VALUE: ${line}`);
    if (pairs.has(name)) throw new Error(`${name} is given twice`);
    pairs.set(name, line.slice(at + 1).trim());
  }
  return Object.fromEntries(pairs);
}

export const createTopic = () => action({
  label: "Create topic",
  fields: () => [
    input("Name", "topic", {required: ""}),
    input("Partitions", "partitions", {type: "number", min: 1, value: 1, required: ""}),
    input("Replication", "replication", {type: "number", min: 1, placeholder: "default"}),
    textArea("Settings, one NAME=VALUE per line", "settings", 3),
  ],
  plan(values) {
    const body = {topic: values.topic.trim(), partitions: Number(values.partitions),
                  replication: numberOrNone(values.replication), settings: parsePairs(values.settings)};
    return {
      effect: summary([["Name", body.topic], ["Partitions", body.partitions],
                       ["Replication", body.replication ?? muted("default")], ...Object.entries(body.settings)]),
      apply: () => post("topics", body).then(() => `Created the topic ${body.topic}.`),
    };
  },
});

function lossNotes({records, bytes: size, unknown_partitions, starts_compaction, ends_tiering, may_hide_topics,
                    waits_for_jobs, may_delete_jobs}) {
  return [
    records > 0 && `About ${count(records)} records (${bytes(size)}) would be deleted permanently.`,
    unknown_partitions > 0 && `${count(unknown_partitions)} partitions could not be looked at, and may lose records.`,
    starts_compaction && "Compaction would delete replaced records or tombstones that are kept now, and need a key in each record.",
    waits_for_jobs && "A queue keeps the records of its unfinished jobs beyond retention.ms.",
    may_delete_jobs && "Unfinished jobs of a queue could be deleted.",
    may_hide_topics && "Topics that you cannot see may lose records.",
    ends_tiering && "The records that are only in the archive would be deleted.",
  ].filter(Boolean).map(text => el("p", {}, badge("warn", "warning"), " ", text));
}

/** Without a topic, it changes the cluster's default. */
export const changeSetting = (topic, {name, value: current}) => action({
  label: "Change", title: topic ? `Change ${name} of ${topic}` : `Change the default of ${name}`, kind: "small",
  fields: () => input("Value (empty restores the default)", "value", {value: current ?? ""}),
  async plan(values) {
    const value = values.value.trim() || null;
    const send = dry_run => post(topic ? pathOf("topics", topic, "settings") : "settings", {settings: {[name]: value}, dry_run});
    const {changes: [change], loss} = await send(true);
    const notes = lossNotes(loss);
    if (notes.length === 0 && /retention|cleanup/.test(name)) notes.push(el("p", {}, "This deletes no record now."));
    return {
      effect: [summary([["From", settingValue(name, current)],
                        ["To", [settingValue(name, change.new_value), " ", value ? null : muted("(the default)")]]]), notes],
      apply: () => send(false).then(() => `Changed ${name}.`),
    };
  },
});

export const produceRecord = topic => action({
  label: "Produce a record", title: `Produce a record to ${topic}`,
  fields: () => [
    input("Key", "key", {placeholder: "null"}),
    textArea("Value", "value", 6),
    select("An empty value is", "empty", [["text", "an empty text"], ["null", "null (a tombstone)"]]),
    textArea("Headers, one NAME=VALUE per line", "headers", 2),
    input("Partition", "partition", {type: "number", min: 0, placeholder: "by the key"}),
  ],
  plan(values) {
    const body = {key: values.key || null, value: values.value || (values.empty === "null" ? null : ""),
                  headers: parsePairs(values.headers), partition: numberOrNone(values.partition)};
    return {
      effect: summary([["Key", body.key ?? muted("null")], ["Value", body.value ?? muted("null (a tombstone)")],
                       ...Object.entries(body.headers).map(([name, value]) => [`Header ${name}`, value]),
                       ["Partition", body.partition ?? muted("by the key")]]),
      apply: () => post(pathOf("topics", topic, "records"), body).then(
        stored => `Stored in partition ${stored.partition} at offset ${stored.offset}.`,
        error => {
          if (!(error.status < 500)) error.message += ". The record may be stored: look for it before you retry.";
          throw error;
        }),
    };
  },
});

function targetFields() {
  const to = select("To", "to", [["start", "the start"], ["end", "the end"], ["offset", "an offset"], ["time", "a time"],
                                 ["shift_by", "the committed offset plus…"], ["delete", "no offset"]]);
  const details = new Map([
    ["offset", input("Offset", "offset", {type: "number", min: 0, required: ""})],
    ["shift_by", input("Shift by", "shift_by", {type: "number", required: ""})],
    ["time", input("Time (UTC)", "time", {type: "datetime-local", step: "any", required: ""})],
  ]);
  to.addEventListener("input", ({target}) => {
    for (const detail of details.values()) detail.remove();
    to.after(details.get(target.value) ?? "");
  });
  return to;
}

export const resetOffsets = (group, topics) => action({
  label: "Reset offsets", title: `Reset the offsets of ${group}`,
  fields: () => [
    select("Topic", "topic", [...topics.map(topic => [topic]), ["*", "all topics"]]),
    input("Partition", "partition", {type: "number", min: 0, placeholder: "all"}),
    targetFields(),
  ],
  async plan({topic, partition, to, offset, time, shift_by}) {
    const targets = {offset: Number(offset), time: Date.parse(`${time}Z`), shift_by: Number(shift_by), delete: true};
    const target = to in targets ? {[to]: targets[to]} : {to};
    const topics = topic === "*" ? {all_topics: true} : {topic};
    const send = dry_run =>
      post(pathOf("groups", group, "offsets"), {...topics, partition: numberOrNone(partition), ...target, dry_run});
    const changes = ({offsets}) => table([
      ["Partition", row => `${row.topic}/${row.partition}`],
      ["From", row => count(row.previous), "number"],
      ["To", row => count(row.offset), "number"],
    ], offsets, "", {part: "offsets", isTemporary: true});
    return {
      effect: changes(await send(true)),
      apply: async () => ["The offsets are reset.", changes(await send(false))],
    };
  },
});
