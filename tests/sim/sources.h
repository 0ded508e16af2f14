// SimSources: a simulated broker's connections to the Kafka ports of another cluster.
#pragma once

#include "tests/sim/cluster.h"
#include "tests/sim/kafka_link.h"

namespace strandlog::sim {

class SimSources final : public broker::SourceNetwork {
 public:
  /// While `is_cut`, requests and responses fail.
  SimSources(SimCluster& source, const bool& is_cut, std::function<void()> wake)
      : source_(source), is_cut_(is_cut), wake_(std::move(wake)) {}

  void send(const Route& route, std::vector<Bytes> request, Done done) override {
    if (is_cut_) return end(std::move(done), {});
    KafkaLink& link =
        links_.try_emplace(route, coroutines_, source_.network().streams()).first->second;
    if (!link.is_open()) {
      numbers_[route] = ++last_number_;
      link.point_at(route.address.empty() ? bootstrap_server() : route.address);
    }
    link.send(request, [this, done, number = numbers_[route]](Bytes frame) {
      end(done, {std::move(frame), number});
    });
  }

  void poll() override {
    for (auto& [done, response] : std::exchange(ended_, {})) done(std::move(response));
  }

 private:
  std::string bootstrap_server() const {
    return (*std::ranges::max_element(source_.brokers(), {}, &SimBroker::is_up))->kafka_address();
  }

  void end(Done done, Response response) {
    ended_.emplace_back(std::move(done),
                        is_cut_ || response.frame.empty()
                            ? Result<Response>(Error{Code::kUnreachable, "the connection broke"})
                            : std::move(response));
    wake_();
  }

  SimCluster& source_;
  const bool& is_cut_;
  const std::function<void()> wake_;
  Coroutines coroutines_{source_.schedule()};
  std::map<Route, KafkaLink> links_;
  std::map<Route, uint64_t> numbers_;
  uint64_t last_number_ = 0;
  std::vector<std::pair<Done, Result<Response>>> ended_;
};

}  // namespace strandlog::sim
