#include "tests/sim/bucket.h"

namespace strandlog::sim {
namespace {

constexpr size_t kSimPageObjects = 50;
constexpr int64_t kSlowRequestUs = 2'000'000;

store::Bucket& reached_by(SimBucket& bucket, BrokerId broker) {
  const auto substitute = bucket.substitutes.find(broker);
  return substitute == bucket.substitutes.end() ? bucket : *substitute->second;
}

Result<store::ObjectResponse> execute_with_faults(SimBucket& bucket, BrokerId broker,
                                                  const store::ObjectRequest& request, Dice dice) {
  if (bucket.is_down || dice.percent(bucket.fault_percent))
    return Error{Code::kIo, "HTTP 503 SlowDown"};
  ASSIGN(store::ObjectResponse response, reached_by(bucket, broker).execute(request));
  if (dice.percent(bucket.fault_percent)) return Error{Code::kIo, "the response was lost"};
  if (response.body.empty() || !dice.percent(bucket.fault_percent)) return response;
  std::string body(response.body.text());
  if (dice.percent(30)) {
    body.resize(dice.below(body.size()));
  } else {
    body[dice.below(body.size())] ^= 1;
  }
  response.body = Bytes::copy(body);
  if (request.check) TRY(request.check(response.body));
  return response;
}

}  // namespace

Result<store::ObjectResponse> SimBucket::perform(const store::ObjectRequest& request) {
  using Kind = store::ObjectRequest::Kind;
  store::ObjectResponse response;
  const bool exists = objects.contains(request.url);
  if (request.kind == Kind::kGet) {
    if (!exists) return Error{Code::kNotFound, "the object is missing"};
    return store::part_of(objects[request.url], request.range);
  } else if (request.kind == Kind::kList) {
    for (auto at = objects.upper_bound(std::max({request.url, request.after, request.page}));
         at != objects.end() && at->first.starts_with(request.url) && response.next_page.empty();
         ++at) {
      response.urls.push_back(at->first);
      if (response.urls.size() == kSimPageObjects) response.next_page = at->first;
    }
  } else if (request.kind == Kind::kDelete) {
    objects.erase(request.url);
  } else {
    if (exists && request.kind == Kind::kCreate && !ignores_conditions)
      return Error{Code::kConflict, "the object exists"};
    std::string body;
    for (const Bytes& piece : request.body) body += piece.text();
    objects[request.url] = Bytes::copy(body);
    if (!exists && on_new_object) on_new_object(request.url);
  }
  return response;
}

void SimObjectStore::submit(store::ObjectRequest request, Done done) {
  const int64_t delay_us =
      dice_.between(100, dice_.percent(bucket_->fault_percent) ? kSlowRequestUs : 10'000);
  if (dice_.percent(bucket_->fault_percent)) {
    schedule_.after_us(delay_us + dice_.between(1, kSlowRequestUs),
                       [bucket = bucket_, broker = broker_, request] {
                         (void)reached_by(*bucket, broker).execute(request).ok();
                       });
  }
  schedule_.after_us(
      delay_us, [bucket = bucket_, broker = broker_, request = std::move(request),
                 done = std::move(done), dice = dice_.fork(), ended = ended_, wake = wake_] {
        ended->emplace_back([done, response = execute_with_faults(*bucket, broker, request, dice)] {
          done(response);
        });
        wake();
      });
}

void SimObjectStore::poll() {
  for (const auto& deliver : std::exchange(*ended_, {})) deliver();
}

}  // namespace strandlog::sim
