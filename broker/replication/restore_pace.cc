// Each append is followed by as long a rest as its bytes take at the rate of the moment.
#include "broker/replication/restore_pace.h"

#include <algorithm>
#include <utility>

namespace strandlog::broker {
namespace {

constexpr uint64_t kTimesWhatIsWritten = 4;  // as many newcomers at a time keep up
constexpr int64_t kSecond = 1'000'000;

}  // namespace

bool RestorePace::do_clients_write(Time now) const { return last_.number + 1 >= now.us / kSecond; }

uint64_t RestorePace::rate(Time now) const {
  const uint64_t most = config_.restore_bytes_per_second;
  const int64_t second = now.us / kSecond;
  const bool is_busy = do_clients_write(now) && config_.restore_busy_bytes_per_second > 0;
  if (!is_busy) return most;
  const uint64_t written = std::max(last_.bytes, before_.number + 1 >= second ? before_.bytes : 0);
  const uint64_t beside = config_.restore_busy_bytes_per_second + kTimesWhatIsWritten * written;
  return most == 0 ? beside : std::min(most, beside);
}

void RestorePace::clients_wrote(Time now, uint64_t bytes) {
  const int64_t second = now.us / kSecond;
  if (second != last_.number) before_ = std::exchange(last_, {second, 0});
  last_.bytes += bytes;
}

void RestorePace::sent(Time now, uint64_t bytes) {
  const uint64_t rate = this->rate(now);
  if (rate == 0) return;
  const auto rest = static_cast<int64_t>(static_cast<double>(bytes) / static_cast<double>(rate) *
                                         static_cast<double>(kSecond));
  next_ = Time{std::max(next_, now).us + rest};
}

}  // namespace strandlog::broker
