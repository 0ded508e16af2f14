// Links: the parts that copy topics from other clusters (ADR 62).
#pragma once

#include <memory>

#include "broker/view/service.h"
#include "broker/view/shard_context.h"

namespace strandlog::broker {

class SourceNetwork;

class Links : public Service {
 public:
  /// `sources` may be null. Nobody may poll it once this object is destroyed.
  static std::unique_ptr<Links> create(const ShardContext& context, SourceNetwork* sources);

  virtual void handle(const ReplyTo& to, wire::LinkRequest request) = 0;
  virtual void handle(const ReplyTo& to, wire::LinkStepRequest request) = 0;
};

}  // namespace strandlog::broker
