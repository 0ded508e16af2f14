// The records of all partitions, newest first, with a search and a live tail.
import {produceRecord} from "./actions.js";
import {get, post} from "./api.js";
import {downloadRecords, RECORD_COLUMNS, recordRows} from "./record_view.js";
import {tableHead} from "./table.js";
import {addressWith, button, card, count, el, form, heading, input, link, millisecondsOf, muted, navigate, pathOf,
        pause, select, timeInput} from "./ui.js";

const TAIL_INTERVAL_MS = 1000;
const DEFAULT_LIMIT = 50;
const MAX_LIMIT = 500;
const MAX_ROWS = 1000;
const TEXTS = {key: "Key", value: "Value", header_key: "Header name", header_value: "Header value"};

/** The matches between two points of a topic. A search extends them backward, and the tail forward. */
class Matches {
  #path; #filter; #limit; #rowsOf;
  #topicId;
  #records = [];
  #ends;    // where the tail continues
  #cursor;  // where the search continues: undefined before it begins, and null after its end
  #searched = 0; #remaining = 0; #unreadable = 0; #unavailable = []; #deleted = []; #decodeError;
  #hasDropped = false;
  #run = null;  // the search or the tail: only one runs at a time

  #table = el("table");
  #status = muted("");
  #problem = el("p", {role: "alert"});
  #progress = el("progress");
  #stop = button("Stop", () => this.stop());
  #more = button("Load older", () => this.search(), "plain");
  #tail = button("Live tail", () => this.#start({isTail: true}, run => this.#follow(run)), "plain");

  constructor(topic, filter, limit) {
    [this.#path, this.#filter, this.#limit] = [pathOf("topics", topic, "search"), filter, limit];
    const inPartition = ({partition, offset}) =>
      el("a", {href: `#/${pathOf("topics", topic, "records")}?partition=${partition}&offset=${offset}`}, partition);
    const columns = [["Partition", inPartition, "number"], ...RECORD_COLUMNS];
    this.#rowsOf = records => records.map(record => recordRows(topic, columns, record));
    this.#table.append(tableHead(columns));
    const save = () => downloadRecords(topic, this.#records)
      .then(left => left ? `The download leaves out ${count(left)} records of open or aborted transactions.` : "", error => error.message)
      .then(text => { this.#problem.textContent = text; });
    this.element = card(null,
      el("div", {class: "spread"}, this.#status,
         el("span", {class: "tools"}, this.#stop, this.#more, this.#tail, button("Download", save, "plain"))),
      this.#progress, this.#problem, this.#table);
  }

  search() {
    const wanted = Math.min(this.#records.length + this.#limit, MAX_ROWS);
    this.#start({isTail: false}, async run => {
      while (this.#cursor !== null && this.#records.length < wanted) {
        const step = await this.#step(run, {cursor: this.#cursor, limit: wanted - this.#records.length});
        this.#ends ??= step.ends;
        this.#cursor = step.cursor;
        this.#searched += step.searched;
        this.#remaining = step.remaining;
        this.#records.push(...step.records);
        this.#table.append(...this.#rowsOf(step.records));
        this.#update();
      }
    });
  }

  stop() {
    this.#run = null;
    this.#update();
  }

  async #start(run, work) {
    this.#run = run;
    this.#update();
    await work(run).catch(error => this.#report(run, error));
    if (this.#run === run) this.stop();
  }

  #report(run, error) {
    if (this.#run === run) this.#problem.textContent = `Cannot read the records: ${error.message}`;
  }

  /** Throws if `run` was stopped meanwhile, so that a late response changes nothing. */
  async #step(run, position) {
    const step = await post(this.#path, {...this.#filter, ...position});
    if (this.#run !== run) throw new Error("stopped");
    if ((this.#topicId ??= step.id) !== step.id) throw new Error("the topic was deleted and created again: search again");
    this.#unreadable += step.unreadable;
    this.#unavailable = step.unavailable ?? this.#unavailable;
    this.#deleted = step.deleted ?? this.#deleted;
    this.#decodeError ??= step.decode_error;
    this.#problem.textContent = [
      this.#unavailable.length && `Partitions without a leader were not read: ${this.#unavailable.join(", ")}.`,
      this.#deleted.length && `Partitions that have deleted records of this time range: ${this.#deleted.join(", ")}.`,
      this.#unreadable && `${count(this.#unreadable)} ranges could not be read through this broker.`,
      this.#decodeError && `Some records were searched only as bytes: ${this.#decodeError}.`,
    ].filter(Boolean).join(" ");
    return step;
  }

  async #follow(run) {
    while (this.#run === run) {
      // It continues after an error, such as a leader's failure.
      if (!document.hidden) await this.#addNewer(run).catch(error => this.#report(run, error));
      await pause(TAIL_INTERVAL_MS);
    }
  }

  async #addNewer(run) {
    let step = await this.#step(run, {since: this.#ends, limit: MAX_LIMIT});
    const {ends, records} = step;
    while (step.cursor && records.length < MAX_LIMIT) {
      step = await this.#step(run, {cursor: step.cursor, limit: MAX_LIMIT - records.length});
      records.push(...step.records);
    }
    this.#ends = ends;
    this.#records.unshift(...records);
    this.#table.tHead.after(...this.#rowsOf(records));
    // If more arrived than one round takes, the earlier rows go, so that the table has no hidden gap.
    const kept = step.cursor ? records.length : MAX_ROWS;
    this.#hasDropped ||= step.cursor !== null || this.#records.length > kept;
    for (; this.#records.length > kept; this.#records.pop()) this.#table.lastChild.remove();
    this.#update();
  }

  #update() {
    const total = this.#searched + this.#remaining;
    const extent = this.#run?.isTail ? "Waiting for new records…"
      : this.#hasDropped ? "Older ones are not shown." : `Searched ${count(this.#searched)} of ${count(total)} offsets.`;
    this.#status.textContent = `${count(this.#records.length)} found. ${extent}`;
    this.#progress.value = this.#searched / (total || 1);
    this.#progress.hidden = !this.#run || this.#run.isTail;
    this.#stop.hidden = !this.#run;
    this.#more.hidden = Boolean(this.#run) || this.#cursor === null || this.#hasDropped;
    this.#more.disabled = this.#records.length >= MAX_ROWS;
    this.#tail.hidden = !this.#ends || Boolean(this.#run?.isTail);
  }
}

export async function search(query, topic, signal) {
  const {partition_count} = await get(pathOf("topics", topic));
  const given = name => query.get(name) ?? "";
  const filter = Object.fromEntries(Object.keys(TEXTS).map(name => [name, given(name)]));
  filter.exact = given("match") === "equals";
  for (const name of ["partition", "from_time", "to_time"].filter(given)) filter[name] = Number(given(name));
  const limit = Number(given("limit")) || DEFAULT_LIMIT;
  signal.throwIfAborted();
  const matches = new Matches(topic, filter, limit);
  signal.addEventListener("abort", () => matches.stop());
  matches.search();
  const submit = values => navigate(addressWith(query,
    {...values, from_time: millisecondsOf(values.from_time), to_time: millisecondsOf(values.to_time)}));
  return [
    heading(["Records of ", link(topic, "topics", topic)], link("Read from an offset or a time", "topics", topic, "records"),
            produceRecord(topic)),
    card(null, form(submit,
      Object.entries(TEXTS).map(([name, label]) => input(label, name, {size: 14, value: given(name)})),
      select("Match", "match", [["contains"], ["equals"]], given("match")),
      input("Partition", "partition",
            {type: "number", min: 0, max: partition_count - 1, placeholder: "all", value: given("partition")}),
      input("Limit", "limit", {type: "number", min: 1, max: MAX_LIMIT, value: limit}),
      timeInput("From", "from_time", given("from_time")), timeInput("Before", "to_time", given("to_time")),
      el("button", {}, "Search"))),
    matches.element,
  ];
}
