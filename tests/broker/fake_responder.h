// FakeResponder: keeps a handler's typed responses, with no encoding and no transport.
#pragma once

#include <utility>
#include <vector>

#include "broker/common/responder.h"

namespace strandlog::broker {

class FakeResponder : public Responder {
 public:
  ReplyTo address(uint64_t request) { return {this, {}, request}; }

  void respond(const ReplyTo& to, wire::AnswerBody body, std::vector<Bytes> frames) override {
    answers.push_back({to.request, {}, 0, std::nullopt, std::move(body)});
    records.insert(records.end(), frames.begin(), frames.end());
  }
  void fail(const ReplyTo& to, wire::WireError error) override {
    answers.push_back({to.request, {}, 0, std::move(error), {}});
  }

  std::vector<wire::Answer> answers;
  std::vector<Bytes> records;  ///< of all responses, in order
};

}  // namespace strandlog::broker
