// The runs of JSON fields that the command and the HTTP port both print. Each function adds its
// fields to `object`, from a struct of the client library or of wire/, which name them alike.
#pragma once

#include <array>
#include <cstdint>
#include <optional>

namespace strandlog {

/// What a job was when it was to be cancelled or made due, in the order of client::FoundJob::State.
inline constexpr std::array kFoundJobStates = {"waiting", "may_have_started", "running",
                                               "finished"};

template <class Json>
void add_link_identity(Json& object, const auto& link) {
  object.update({{"link", link.name}, {"source", link.source}, {"state", link.state}});
}

template <class Json>
void add_link_findings(Json& object, const auto& link) {
  object.update({{"notes", link.notes}, {"problems", link.problems}, {"waits", link.waits}});
}

template <class Json>
void add_link_progress(Json& object, const auto& topic, std::optional<uint64_t> lag) {
  object.update({{"partitions", topic.partitions},
                 {"lag", lag ? Json(*lag) : Json()},
                 {"lag_ms", topic.lag_ms},
                 {"bytes", topic.bytes}});
}

template <class Json>
void add_job_counts(Json& object, const auto& counts, int64_t oldest_ms) {
  object.update({{"waiting", counts.waiting},
                 {"in_flight", counts.in_flight},
                 {"delayed", counts.delayed},
                 {"dying", counts.dying},
                 {"dead", counts.dead},
                 {"oldest_ms", oldest_ms},
                 {"revivable", counts.revivable}});
}

template <class Json>
void add_restore_progress(Json& object, const auto& restore) {
  object.update({{"partitions", restore.partitions},
                 {"partitions_done", restore.partitions_done},
                 {"bytes", restore.bytes},
                 {"bytes_done", restore.bytes_done}});
}

}  // namespace strandlog
