// ProducerTester: a producer's core whose requests and answers a test writes.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "client/producer/producer_core.h"
#include "tests/client/fake_world.h"

namespace strandlog::client {

class ProducerTester {
 public:
  explicit ProducerTester(ProducerConfig config = {}, uint32_t partitions = 1,
                          ProducerPace pace = {4, 4}, bool is_idempotent = false)
      : world(partitions), accumulator(config) {
    config.enable_idempotence = is_idempotent;
    accumulator.set_partitions("t", {partitions}, {});
    core = std::make_unique<ProducerCore>(world.core.requests(), world.core.router(),
                                          world.core.any(), accumulator, config, 77, pace);
    world.core.add(*core);
  }

  Accumulator::Verdict send(const std::string& value, std::optional<int32_t> partition = 0) {
    Record record;
    record.topic = "t";
    record.partition = partition;
    record.value = value;
    Callback done = [this, value](Result<Ack> ack) {
      outcomes += (outcomes.empty() ? "" : " ") + value + "=" +
                  (ack.ok() ? std::to_string(ack->offset) : code_name(ack.error().code));
      if (!ack.ok()) last_error = ack.error();
    };
    Error refusal;
    auto verdict = accumulator.append(world.now, 1, record, done, refusal);
    if (verdict == Accumulator::Verdict::kRefused) last_error = refusal;
    return verdict;
  }
  /// Sends a record and closes its batch.
  void send_alone(const std::string& value, int32_t partition = 0) {
    send(value, partition);
    accumulator.close_open();
    world.settle();
  }
  void ack(const Asked& asked, uint64_t base) {
    wire::ProduceAnswer answer;
    for (const auto& item : asked.body<wire::ProduceRequest>().items) {
      answer.items.push_back({item.where, std::nullopt, Offset{base}, 1});
    }
    world.answer(asked, answer);
  }
  void fail(const Asked& asked, strandlog::Code code, uint64_t leader = 0,
            const std::string& text = "scripted") {
    wire::ProduceAnswer answer;
    wire::WireError error{code, text, BrokerId{leader}, leader ? address_of(leader) : ""};
    for (const auto& item : asked.body<wire::ProduceRequest>().items) {
      answer.items.push_back({item.where, error, {}, 0});
    }
    world.answer(asked, answer);
  }
  static std::string values(const Asked& asked) {
    std::string out;
    for (const Bytes& blob : asked.blobs) out += (out.empty() ? "" : "|") + values_of(blob);
    return out;
  }

  FakeWorld world;
  Accumulator accumulator;
  std::unique_ptr<ProducerCore> core;
  std::string outcomes;
  Error last_error;
};

inline ProducerConfig plain() {
  ProducerConfig config;
  config.compression = Compression::kNone;
  return config;
}

}  // namespace strandlog::client
