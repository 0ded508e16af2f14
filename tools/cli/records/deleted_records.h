// DeletedRecords: what Kafka's DeleteRecords has hidden, according to a directory's catalog log.
#pragma once

#include "base/entry.h"
#include "wire/codec.h"

namespace strandlog::tools {

class DeletedRecords {
 public:
  /// Ignores the entries of other logs.
  void take(const EntryView& entry) {
    if (entry.header.kind != EntryKind::kCatalog) return;
    has_catalog_ = true;
    const auto command = wire::decode_command(entry.body);
    if (!command.ok()) return;
    if (const auto* set = std::get_if<wire::catalog::SetLogStart>(&*command)) {
      for (const auto& [where, offset] : set->items) raise(where, offset);
    } else if (const auto* part = std::get_if<wire::SnapshotPart>(&*command)) {
      for (const std::string& encoded : part->rows) {
        const auto row = wire::decode_catalog_row(view_of(encoded));
        const auto* one = row.ok() ? std::get_if<wire::catalog::PartitionRow>(&*row) : nullptr;
        if (one != nullptr) raise({one->topic, one->number}, one->deleted_below);
      }
    }
  }
  Offset below(const wire::TopicPartition& where) { return starts_[where]; }
  bool has_catalog() const { return has_catalog_; }

 private:
  void raise(const wire::TopicPartition& where, Offset start) {
    starts_[where] = std::max(starts_[where], start);
  }

  std::map<wire::TopicPartition, Offset> starts_;
  bool has_catalog_ = false;
};

}  // namespace strandlog::tools
