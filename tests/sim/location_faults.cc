#include "tests/sim/location_faults.h"

#include "store/archive/layout.h"

namespace strandlog::sim {
namespace {

class RefusingBucket : public store::Bucket {
 public:
  explicit RefusingBucket(SimBucket* readable) : readable_(readable) {}

 private:
  Result<store::ObjectResponse> perform(const store::ObjectRequest& request) override {
    using enum store::ObjectRequest::Kind;
    if (readable_ == nullptr) return Error{Code::kIo, "HTTP 404 NoSuchBucket"};
    if (request.kind == kGet || request.kind == kList) return readable_->execute(request);
    return Error{Code::kDenied, "HTTP 403 AccessDenied"};
  }

  SimBucket* readable_;
};

std::shared_ptr<store::Bucket> wrong_location(LocationFaults::Kind kind, SimBucket& bucket) {
  using enum LocationFaults::Kind;
  if (kind == kDeleted || kind == kWriteProtected)
    return std::make_shared<RefusingBucket>(kind == kDeleted ? nullptr : &bucket);
  auto other = std::make_shared<SimBucket>();
  for (const auto& [url, content] : bucket.objects) {
    const bool is_claim = url.find("/owners/") != std::string::npos && !url.ends_with("identity");
    if (kind == kSwapped && !is_claim) other->objects[url] = content;
    if (kind == kMoved) other->objects["s3://moved/" + url] = content;
  }
  return other;
}

}  // namespace

void LocationFaults::begin(Kind kind, size_t broker) {
  cluster_.note("wrong archive location " + std::to_string(static_cast<int>(kind)) + " for " +
                (broker == 0 ? "all" : std::to_string(broker)));
  const auto wrong = wrong_location(kind, bucket_);
  for (size_t number = 1; number <= cluster_.broker_count(); ++number) {
    if (broker == 0 || broker == number) bucket_.substitutes[BrokerId{number}] = wrong;
  }
}

// A fault outlasts an upload with its two checks. Before the first restore point, no location is
// the wrong one.
void LocationFaults::repeat(Dice dice) {
  const int64_t wait_us = dice.between(8'000'000, 20'000'000);
  cluster_.schedule().after_us(
      wait_us, [this, dice, lifetime = std::weak_ptr(lifetime_)]() mutable {
        if (lifetime.expired()) return;
        const bool has_point = std::ranges::any_of(bucket_.objects, [](const auto& one) {
          return store::PointName::parse(one.first).has_value();
        });
        if (!bucket_.substitutes.empty()) {
          end();
        } else if (has_point && dice.percent(60)) {
          const auto kind = static_cast<Kind>(dice.below(kKinds));
          begin(kind, dice.percent(50) ? 0 : 1 + dice.below(cluster_.broker_count()));
        }
        repeat(dice);
      });
}

}  // namespace strandlog::sim
