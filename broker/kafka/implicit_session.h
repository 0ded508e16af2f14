// ImplicitFetchSession: parks the partitions of a consumer that has no fetch session.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "wire/kafka/messages.h"

namespace strandlog::broker {

/// Such a client names all of its partitions in each request, and expects all in each response.
/// This class takes those out of a request that are parked and unchanged, and answers them itself.
class ImplicitFetchSession {
 public:
  /// A request with fewer partitions is served as it is.
  static constexpr size_t kMinPartitions = 8;

  /// `slots` counts the partitions of all sessions, and may not exceed `max_slots`.
  ImplicitFetchSession(size_t& slots, size_t max_slots) : slots_(slots), max_slots_(max_slots) {}
  ImplicitFetchSession(const ImplicitFetchSession&) = delete;
  ImplicitFetchSession& operator=(const ImplicitFetchSession&) = delete;
  ~ImplicitFetchSession() { close(); }

  /// False if nothing is parked any more, and the request is unchanged.
  bool reduce(kafka::FetchRequest& request);
  /// Gives the response to the last reduce() all partitions, in the order of the request.
  void complete(kafka::FetchResponse& response);
  bool is_open() const { return !topics_.empty(); }
  void close();

  /// Returns what the last request has asked of the partition; null if it has not named it.
  const kafka::FetchRequest::Partition* set_parked(std::string_view topic, int32_t index,
                                                   bool is_parked);
  void unpark_all() { ++parking_; }

 private:
  struct Slot {
    kafka::FetchRequest::Partition asked;
    int64_t high_watermark = -1, last_stable_offset = -1, log_start_offset = -1;
    uint64_t parked_in = 0;               ///< it is parked while this is `parking_`
    uint64_t named_in = 0;                ///< the number of the last request that has named it
    uint32_t topic_place = 0, place = 0;  ///< in that request
  };
  using Slots = std::vector<Slot>;  // by partition

  /// False if the partitions do not fit, or one is repeated.
  bool note_places(const kafka::FetchRequest& request);
  Slots* slots_for(const kafka::FetchRequest::Topic& topic);
  Slot* find_named(std::string_view topic, int32_t index);

  size_t& slots_;
  size_t max_slots_;
  std::map<std::string, Slots, std::less<>> topics_;  ///< by name or ID, as the client has sent it
  uint64_t request_ = 0;
  size_t room_ = 0;  ///< slots that the current request may still add
  uint64_t parking_ = 1;
  std::vector<kafka::FetchResponse::Topic> answers_;  ///< to the last request
};

}  // namespace strandlog::broker
