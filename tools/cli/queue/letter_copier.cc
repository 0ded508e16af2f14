#include "tools/cli/queue/letter_copier.h"

#include <algorithm>

#include "base/decimal.h"
#include "base/option_types.h"
#include "strandlog/keys.h"
#include "strandlog/queue.h"
#include "tools/cli/frame/producing.h"

namespace strandlog::tools {
namespace {

constexpr size_t kLongestIndexedKey = 4096;
constexpr std::string_view kLetterPrefix = "__dlq.errors.";

std::string letter_field(const client::ConsumedRecord& letter, const char* field) {
  const auto found =
      std::ranges::find(letter.headers, std::string(kLetterPrefix) + field, &client::Header::key);
  return found == letter.headers.end() ? "" : found->value.value_or("");
}

LetterCopier::Job job_of_letter(const client::ConsumedRecord& letter) {
  return {{letter_field(letter, "topic"),
           parse_decimal<int32_t>(letter_field(letter, "partition")).value_or(-1)},
          parse_decimal<int64_t>(letter_field(letter, "offset")).value_or(-1)};
}

std::string name_of_job(const LetterCopier::Job& job) {
  return "job " + name_of(job.first) + "@" + std::to_string(job.second);
}

}  // namespace

Result<void> LetterCopier::open(const std::string& topic) {
  auto admin = client_.admin();
  ASSIGN(const auto found, find_topic(invocation_, admin, topic));
  for (const std::string& name : queue_.topics) {
    if (const auto source = admin.find_topic(name); source.ok()) topic_ids_[name] = source->id;
  }
  client::ProducerConfig producing = config_for_any_record();
  producing.transactional_id = group_;
  producing.max_block = std::max(invocation_.timeout(), client::milliseconds(30'000));
  ASSIGN(producer_, lift(client_.producer(producing)));
  TRY(lift(producer_->init_transactions()));
  client::ConsumerConfig consuming;
  consuming.group_id = group_;
  consuming.enable_auto_commit = false;
  ASSIGN(letters_, lift(client_.consumer(consuming)));
  ASSIGN(positions_, lift(letters_->committed({topic})));
  std::vector<client::TopicPartition> partitions;
  partitions.reserve(found.partitions);
  for (int32_t number = 0; number < static_cast<int32_t>(found.partitions); ++number)
    partitions.push_back({topic, number});
  ASSIGN(ends_, lift(letters_->ends(partitions)));
  return {};
}

Result<void> LetterCopier::run(const std::vector<client::JobRange>& expired) {
  for (const client::JobRange& range : expired) expired_[{range.where, range.end}] = range.begin;
  for (const auto& [where, log] : ends_) {
    int64_t next = std::max(positions_[where], log.start);
    TRY(lift(letters_->assign({{where, client::Position::at(next)}})));
    while (next < log.end) {
      ASSIGN(Records letters, read(*letters_, where, next, 200));
      std::erase_if(letters, [this, end = log.end](const auto& letter) {
        return letter.offset >= end || letter_field(letter, "group") != queue_.name;
      });
      TRY(step(letters, where, std::min(next, log.end)));
    }
  }
  return {};
}

// If a topic refuses one copy, the step is repeated letter by letter.
Result<void> LetterCopier::step(const Records& letters, const client::TopicPartition& where,
                                int64_t next) {
  std::vector<client::Record> copies;
  std::vector<const client::ConsumedRecord*> copied;
  for (const client::ConsumedRecord& letter : letters) {
    ASSIGN(auto copy, copy_of(letter));
    if (!copy) continue;
    copies.push_back(std::move(*copy));
    copied.push_back(&letter);
  }
  const auto is_refused = [](const Result<void>& result) {
    return !result.ok() && result.error().code == Code::kTooLarge;
  };
  if (auto all = commit(copies, where, next); !is_refused(all)) {
    if (all.ok()) outcome_.copied += copies.size();
    return all;
  }
  for (size_t i = 0; i < copies.size(); ++i) {
    const client::ConsumedRecord& letter = *copied[i];
    auto one = commit({copies[i]}, where, letter.offset + 1);
    if (!is_refused(one)) {
      if (!one.ok()) return one;
      ++outcome_.copied;
      continue;
    }
    const Job job = job_of_letter(letter);
    print_warning("cannot return " + name_of_job(job) + ": " + one.error().text);
    outcome_.failed.insert(job);
    TRY(commit({{where.topic, where.partition, letter.key, letter.value, letter.headers,
                 letter.timestamp_ms}},
               where, letter.offset + 1));
  }
  return commit({}, where, next);
}

Result<void> LetterCopier::commit(const std::vector<client::Record>& records,
                                  const client::TopicPartition& where, int64_t next) {
  TRY(lift(producer_->begin_transaction()));
  Result<void> result = lift(producer_->send_offsets({{where, next}}, {group_}));
  for (size_t i = 0; result.ok() && i < records.size(); ++i)
    result = lift(producer_->send(records[i]));
  if (result.ok()) result = lift(producer_->commit_transaction());
  if (!result.ok() && result.error().code == Code::kTooLarge)
    TRY(lift(producer_->abort_transaction()));
  return result;
}

Result<LetterCopier::Records> LetterCopier::read(client::Consumer& consumer,
                                                 const client::TopicPartition& where, int64_t& next,
                                                 size_t count) const {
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

Result<LetterCopier::Records> LetterCopier::read_original(const client::TopicPartition& where,
                                                          int64_t offset,
                                                          std::optional<int64_t> died_ms) {
  client::ConsumerConfig config;
  config.isolation_level = client::IsolationLevel::kReadUncommitted;
  config.max_partition_fetch_bytes = 4096;
  ASSIGN(auto consumer, lift(client_.consumer(config)));
  // A record that is younger than the letter belongs to a new topic of the same name.
  if (died_ms) {
    TRY(lift(consumer.assign({{where, client::Position::at_time(*died_ms + 1)}})));
    ASSIGN(const int64_t first_younger, lift(consumer.position(where)));
    if (offset >= first_younger) return Records();
  }
  TRY(lift(consumer.assign({{where, client::Position::at(offset)}})));
  int64_t next = offset;
  auto records = read(consumer, where, next, 1);
  if (records.ok() ? !records->empty() && records->front().offset != offset
                   : records.error().code == Code::kOutOfRange)
    return Records();
  return records;
}

// Skipping is final, and a deleted topic can still return.
Result<void> LetterCopier::check_skipping(const std::string& topic) {
  // The queue's description omits the topics that this user may not see.
  const auto found = client_.admin().find_topic(topic);
  if (!found.ok() && found.error().code == client::Code::kDenied) return lifted(found.error());
  if (invocation_.values.flag("force") || std::ranges::count(queue_.topics, topic) == 0) return {};
  return Error{Code::kConflict, "topic " + topic +
                                    " is deleted: undelete or create it, or add --force to skip "
                                    "its dead jobs permanently"};
}

// The copies of the key's earlier dead jobs do not count.
Result<bool> LetterCopier::has_newer_record(const Job& job, const std::string& key) {
  const std::string& topic = job.first.topic;
  const auto is_copy = [&](const client::Header& one) {
    return one.key == "strandlog-queue" && one.value == topic + "/" + queue_.name;
  };
  ASSIGN(auto keys, lift(client_.key_reader()));
  for (client::KeyHistory page{.records = {}, .next = job.second + 1}; !page.is_end;) {
    ASSIGN(page, lift(keys.history(topic, key, page.next, 16)));
    for (const client::ConsumedRecord& record : page.records) {
      if (std::ranges::none_of(record.headers, is_copy)) return true;
    }
  }
  return false;
}

Result<bool> LetterCopier::may_copy(const Job& job, const std::optional<std::string>& key) {
  const std::string& topic = job.first.topic;
  if (!settings_.contains(topic)) {
    ASSIGN(const auto source, lift(client_.admin().describe_topic(topic)));
    settings_[topic] = source.settings;
  }
  std::map<std::string, std::string>& settings = settings_[topic];
  const bool is_forced = invocation_.values.flag("force");
  const auto config = queue_.configs.find("share.key.replace.enable");
  const bool replaces = config != queue_.configs.end() && lowercase(config->second) == "true";
  bool supersedes = settings["cleanup.policy"].contains("compact");
  if (settings["key.index"] == "true" && key && key->size() <= kLongestIndexedKey &&
      (replaces || !is_forced)) {
    ASSIGN(const bool is_outdated, has_newer_record(job, *key));
    if (is_outdated && replaces) return false;
    supersedes |= is_outdated;
  }
  if (!supersedes || is_forced) return true;
  return Error{Code::kConflict, "topic " + topic +
                                    " is compacted or has an index of keys, so the copies of dead "
                                    "jobs would replace the newer values of their keys; to do "
                                    "that, add --force"};
}

// A restore or a link gives a queue another ID, and then the subscriptions show what it continues.
bool LetterCopier::is_of_deleted_queue(const client::ConsumedRecord& letter, const Job& job) {
  const std::string id = letter_field(letter, "group.id");
  const std::string kept_by = letter_field(letter, "revivable");
  const std::string topic = topic_ids_[job.first.topic] + "/";
  if (const auto found = queue_.partitions.find(job.first); found != queue_.partitions.end()) {
    if (kept_by == topic + std::to_string(found->second.subscription) ||
        std::ranges::count(found->second.former_ids, kept_by) > 0)
      return false;
  }
  if (id.empty() || queue_.id.empty()) return kept_by.starts_with(topic);
  return id != queue_.id && id.starts_with(queue_.id.substr(0, queue_.id.find('/') + 1));
}

// A letter says which state of the queue keeps its job: "TOPIC-ID/SUBSCRIPTION".
Result<bool> LetterCopier::needs_copy(const client::ConsumedRecord& letter, const Job& job) {
  if (is_of_deleted_queue(letter, job)) {
    ++outcome_.foreign;
    return false;
  }
  const auto range = expired_.upper_bound(job);
  const bool is_expired =
      range != expired_.end() && range->first.first == job.first && range->second <= job.second;
  if (is_expired) return outcome_.settled.insert(job).second;
  const std::string kept_by = letter_field(letter, "revivable");
  const auto partition = queue_.partitions.find(job.first);
  if (kept_by.empty() || partition == queue_.partitions.end() || job.second < 0) return true;
  const std::string topic = topic_ids_[job.first.topic] + "/";
  if (kept_by.starts_with(topic))
    return kept_by != topic + std::to_string(partition->second.subscription);
  const client::QueueDescription::Partition& state = partition->second;
  const bool is_former = std::ranges::count(state.former_ids, kept_by) > 0;
  if (is_former && job.second < state.former_end) return false;
  // A restored or linked topic has a new ID too. If it has the record, it has the queue's state
  // with it. A link's records can be younger than their letters, because it appends them later.
  ASSIGN(const Records original,
         read_original(job.first, job.second,
                       is_former ? std::nullopt : std::optional(letter.timestamp_ms)));
  return original.empty();
}

Result<std::optional<client::Record>> LetterCopier::copy_of(const client::ConsumedRecord& letter) {
  const Job job = job_of_letter(letter);
  const auto& [source, offset] = job;
  ASSIGN(const bool is_needed, needs_copy(letter, job));
  if (!is_needed) return {std::nullopt};
  const auto partitions = static_cast<int32_t>(std::ranges::count_if(
      queue_.partitions, [&](const auto& one) { return one.first.topic == job.first.topic; }));
  if (partitions == 0) TRY(check_skipping(source.topic));
  Records found;
  if (partitions > 0 && source.partition >= 0 && offset >= 0) {
    if (letter.key || letter.value) {
      found.push_back(letter);
    } else if (source.partition < partitions) {
      ASSIGN(found, read_original(source, offset, letter.timestamp_ms));
    }
  }
  if (found.empty()) {
    outcome_.missing.insert(job);
    print_warning(name_of_job(job) + " no longer exists");
    return {std::nullopt};
  }
  ASSIGN(const bool is_current, may_copy(job, found[0].key));
  if (!is_current) {
    ++outcome_.replaced;
    return {std::nullopt};
  }
  auto& headers = found[0].headers;
  // Its time has come, or was unreadable.
  std::erase_if(headers, [](const client::Header& one) {
    return one.key.starts_with(kLetterPrefix) || one.key == "strandlog-queue" ||
           one.key == client::kNotBeforeHeader;
  });
  std::erase_if(headers, [](const client::Header& one) {
    const std::string digit(trimmed(one.value.value_or("")));
    return one.key == client::kPriorityHeader && (digit.size() != 1 || digit < "0" || digit > "3");
  });
  // The topic still knows the original's ID, and would not store the copy.
  for (client::Header& header : headers) {
    if (header.key == client::kMessageIdHeader) header.key = "strandlog-original-id";
  }
  headers.push_back({"strandlog-queue", source.topic + "/" + queue_.name});
  return {client::Record{source.topic,
                         source.partition % partitions,
                         std::move(found[0].key),
                         std::move(found[0].value),
                         std::move(headers),
                         {}}};
}

}  // namespace strandlog::tools
