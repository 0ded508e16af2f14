// StateImage: the state around a cluster's records, as a move finds it at its source. Pure.
#pragma once

#include "broker/catalog/catalog.h"
#include "store/archive/restore_point.h"

namespace strandlog::broker {

/// By group.
using GroupOffsets = std::map<std::string, std::map<wire::TopicPartition, wire::CommittedOffset>>;

void add_offsets(GroupOffsets& offsets, const wire::groups::Commit& commit);

/// Each member belongs to one or more kinds of state (state_kinds.h), which capture and apply it.
struct StateImage {
  /// Otherwise it lacks what only format 3 has. Such state is unknown, and never counts as deleted.
  bool is_complete = false;
  int64_t time_ms = 0;
  std::string archive = {};  ///< the ID of the one that it was read from
  uint64_t producer_range = 0;
  std::vector<store::TopicPoint> topics = {};
  DynamicConfigs configs = {};
  AccessTables access = {};
  GroupOffsets offsets = {};
  LinkTables links = {};
  bool has_typed_links = false;  ///< otherwise to_point() writes them as the rows of level 23

  /// kUnsupported for an unknown kind of state.
  static Result<StateImage> of(const store::RestorePoint& point, const store::PointName& name);
  /// Without the offsets, which the coordinators add, and without the archive's own fields.
  store::RestorePoint to_point() const;
};

}  // namespace strandlog::broker
