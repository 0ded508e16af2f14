// StagedRows: a machine's rows in a StateStore, with the changes that are not saved yet.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <utility>

#include "store/state/state_store.h"

namespace strandlog::broker {

/// Reads see the unsaved changes. Without a store, or while the store refuses, all changes stay in
/// memory. Reads may wait for the disk.
class StagedRows {
 public:
  StagedRows() = default;
  StagedRows(store::StateStore& store, std::string machine)
      : store_(&store), machine_(std::move(machine)) {}

  void put(const std::string& key, Bytes value);
  void erase(const std::string& key);
  void erase_prefix(const std::string& prefix);
  /// The rows whose keys begin with `prefix`, in order.
  std::map<std::string, Bytes> scan(const std::string& prefix) const;
  /// Set once a read has failed. From then on, scans may lack rows and nothing is saved.
  const std::optional<Error>& error() const { return error_; }
  const std::string& machine() const { return machine_; }
  size_t unsaved_bytes() const { return unsaved_bytes_; }

  /// Saves the changes together with `head`, which says what state the rows are in. A large change
  /// takes several writes, and the store has no head between them. False: try again later.
  bool save(const Bytes& head);
  /// What the last complete save() was given; empty if there is none.
  Bytes saved_head() const;
  /// Deletes every row. Waits for the disk if the store has any.
  void clear();

 private:
  void stage(const std::string& key, std::optional<Bytes> value);

  store::StateStore* store_ = nullptr;
  std::string machine_;
  std::map<std::string, std::optional<Bytes>> unsaved_;  ///< nothing: the row is erased
  size_t unsaved_bytes_ = 0;                             ///< an upper bound
  mutable std::optional<Error> error_;
};

}  // namespace strandlog::broker
