// queue redrive: gives a queue its dead jobs again.
#include <algorithm>

#include "base/decimal.h"
#include "tools/cli/frame/ask.h"

namespace strandlog::tools {
namespace {

constexpr std::string_view kLetterPrefix = "__dlq.errors.";

std::string letter_field(const client::ConsumedRecord& letter, const char* field) {
  const auto found =
      std::ranges::find(letter.headers, std::string(kLetterPrefix) + field, &client::Header::key);
  return found == letter.headers.end() ? "" : found->value.value_or("");
}

/// Each step is a transaction that also saves its position. The consumer group and the
/// transactional ID are both "NAME.redrive", so a second run fences the first.
class Redrive {
 public:
  Redrive(const Invocation& invocation, client::Client& client, client::QueueDescription queue,
          client::Producer producer)
      : invocation_(invocation),
        client_(client),
        queue_(std::move(queue)),
        producer_(std::move(producer)) {}

  Result<void> run(const client::TopicSummary& topic) {
    client::ConsumerConfig config;
    config.group_id = queue_.name + ".redrive";
    config.enable_auto_commit = false;
    TRY(lift(producer_.init_transactions()));
    ASSIGN(auto letters, lift(client_.consumer(config)));
    ASSIGN(Offsets done, lift(letters.committed({topic.name})));
    std::vector<client::TopicPartition> partitions;
    partitions.reserve(topic.partitions);
    for (int32_t number = 0; number < static_cast<int32_t>(topic.partitions); ++number)
      partitions.push_back({topic.name, number});
    // Jobs that die again meanwhile are left for the next run.
    ASSIGN(const auto ends, lift(letters.ends(partitions)));
    for (const auto& [where, log] : ends) {
      int64_t next = std::max(done[where], log.start);
      TRY(lift(letters.assign({{where, client::Position::at(next)}})));
      while (next < log.end) {
        ASSIGN(auto records, read(letters, where, next, 200));
        std::erase_if(records, [end = log.end](const auto& one) { return one.offset >= end; });
        TRY(lift(producer_.begin_transaction()));
        TRY(lift(producer_.send_offsets({{where, std::min(next, log.end)}}, {config.group_id})));
        for (client::ConsumedRecord& letter : records) {
          if (letter_field(letter, "group") == queue_.name) TRY(send(std::move(letter)));
        }
        TRY(lift(producer_.commit_transaction()));
      }
    }
    return {};
  }

  uint64_t sent() const { return producer_.totals().acked; }
  uint64_t missing() const { return missing_; }

 private:
  using Records = std::vector<client::ConsumedRecord>;

  /// Advances `next`, or fails.
  Result<Records> read(client::Consumer& consumer, const client::TopicPartition& where,
                       int64_t& next, size_t count) const {
    constexpr client::milliseconds kStep{100};
    for (auto left = invocation_.timeout(); left.count() > 0; left -= kStep) {
      ASSIGN(client::Polled polled, lift(consumer.poll(count, kStep)));
      for (const client::ConsumerEvent& event : polled.events) {
        if (event.kind == client::ConsumerEvent::Kind::kError) return lifted(event.error);
      }
      ASSIGN(const int64_t position, lift(consumer.position(where)));
      if (std::exchange(next, position) < position) return std::move(polled.records);
    }
    return Error{Code::kTimeout, "cannot read " + name_of(where) + " in time: retry"};
  }

  /// For a letter without a copy of its record. Empty if the record is gone.
  Result<Records> read_original(const client::TopicPartition& where, int64_t offset,
                                int64_t died_ms) {
    client::ConsumerConfig config;
    config.isolation_level = client::IsolationLevel::kReadUncommitted;
    config.max_partition_fetch_bytes = 4096;
    ASSIGN(auto consumer, lift(client_.consumer(config)));
    // A record that is younger than the letter belongs to a new topic of the same name.
    TRY(lift(consumer.assign({{where, client::Position::at_time(died_ms + 1)}})));
    ASSIGN(const int64_t first_younger, lift(consumer.position(where)));
    if (offset >= first_younger) return Records();
    TRY(lift(consumer.assign({{where, client::Position::at(offset)}})));
    int64_t next = offset;
    auto records = read(consumer, where, next, 1);
    if (records.ok() ? !records->empty() && records->front().offset != offset
                     : records.error().code == Code::kOutOfRange)
      return Records();
    return records;
  }

  /// Skipping is final, and a deleted topic can still return.
  Result<void> check_skipping(const std::string& topic) {
    // The queue's description omits the topics that this user may not see.
    const auto found = client_.admin().find_topic(topic);
    if (!found.ok() && found.error().code == client::Code::kDenied) return lifted(found.error());
    if (invocation_.values.flag("force") || std::ranges::count(queue_.topics, topic) == 0)
      return {};
    return Error{Code::kConflict, "topic " + topic +
                                      " is deleted: undelete or create it, or add --force to skip "
                                      "its dead jobs permanently"};
  }

  Result<void> send(client::ConsumedRecord letter) {
    const client::TopicPartition source{
        letter_field(letter, "topic"),
        parse_decimal<int32_t>(letter_field(letter, "partition")).value_or(-1)};
    const int64_t offset = parse_decimal<int64_t>(letter_field(letter, "offset")).value_or(-1);
    const auto partitions = static_cast<int32_t>(std::ranges::count_if(
        queue_.partitions, [&](const auto& one) { return one.first.topic == source.topic; }));
    if (partitions == 0) TRY(check_skipping(source.topic));
    Records job;
    if (partitions > 0 && source.partition >= 0 && offset >= 0) {
      if (letter.key || letter.value) {
        job.push_back(std::move(letter));
      } else if (source.partition < partitions) {
        ASSIGN(job, read_original(source, offset, letter.timestamp_ms));
      }
    }
    if (job.empty()) {
      ++missing_;
      print_warning("job " + name_of(source) + "@" + std::to_string(offset) + " no longer exists");
      return {};
    }
    auto& headers = job[0].headers;
    std::erase_if(headers, [](const client::Header& one) {
      return one.key.starts_with(kLetterPrefix) || one.key == "strandlog-queue";
    });
    headers.push_back({"strandlog-queue", source.topic + "/" + queue_.name});
    return lift(producer_.send({source.topic,
                                source.partition % partitions,
                                std::move(job[0].key),
                                std::move(job[0].value),
                                std::move(headers),
                                {}}));
  }

  const Invocation& invocation_;
  client::Client& client_;
  const client::QueueDescription queue_;
  client::Producer producer_;
  uint64_t missing_ = 0;
};

Result<Exit> redrive_queue(Invocation& invocation) {
  ASSIGN(auto client, invocation.connect());
  auto admin = client.admin();
  auto queue = lift(admin.describe_queue(invocation.positionals[0]));
  if (!queue.ok()) return explained(invocation, queue.error(), "queue list");
  const std::string name = queue->configs["errors.deadletterqueue.topic.name"];
  if (name.empty())
    return Error{Code::kNotFound,
                 "the queue has no dead-letter topic, or this user may not see its configs"};
  for (size_t i = 0; i < queue->topics.size() && !invocation.values.flag("force"); ++i) {
    auto source = admin.describe_topic(queue->topics[i]);
    if (!source.ok() && source.error().code != client::Code::kNotFound)
      return lifted(source.error());
    if (source.ok() && source->settings["cleanup.policy"].find("compact") != std::string::npos)
      return Error{Code::kConflict, "topic " + queue->topics[i] +
                                        " is compacted, so the dead jobs would replace the newer "
                                        "values of their keys; to do that, add --force"};
  }
  ASSIGN(const auto topic, find_topic(invocation, admin, name));
  client::ProducerConfig config;
  config.max_message_bytes = config.max_request_size = kMostMessageBytes;
  config.transactional_id = queue->name + ".redrive";
  config.max_block = std::max(invocation.timeout(), client::milliseconds(30'000));
  ASSIGN(auto producer, lift(client.producer(config)));
  Redrive redrive(invocation, client, std::move(*queue), std::move(producer));
  TRY(redrive.run(topic));
  invocation.print({.document = {{"redriven", redrive.sent()}, {"missing", redrive.missing()}},
                    .table = "returned " + counted(redrive.sent(), "job") + " to the queue\n"});
  return redrive.missing() == 0 ? Exit::kDone : Exit::kPartial;
}

}  // namespace

Command queue_redrive_command() {
  return {
      .path = "queue redrive",
      .summary = "append the jobs that have died since the last redrive to their topic again",
      .options =
          {{.name = "force",
            .type = OptionType::kBool,
            .help = "also in a compacted topic, where they replace the newer values of their keys; "
                    "and skip the jobs of a deleted topic"}},
      .positionals = {{.name = "NAME",
                       .help = "the queue; other queues of the topic skip these records"}},
      .examples = {"strandlog queue redrive mail"},
      .json = R"({"redriven","missing"})",
      .exits = asking({{Exit::kNotFound, "no such queue, or it has no dead-letter topic"},
                       {Exit::kConflict, "the topic is compacted or deleted"},
                       {Exit::kPartial, "the records of some jobs no longer exist"}}),
      .handler = redrive_queue};
}

}  // namespace strandlog::tools
