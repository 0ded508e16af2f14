// The two phases; see founding.h.
#include "broker/cluster/founding.h"

#include <algorithm>

#include "base/log.h"
#include "broker/catalog/catalog.h"
#include "broker/common/address.h"
#include "wire/codec.h"

namespace strandlog::broker {
namespace {
constexpr const char* kNote = "founding";
constexpr size_t kMaxFounders = 5;

Result<void> check_document(const wire::FoundingDocument& document,
                            const wire::BrokerAddress& self) {
  if (document.cluster.is_nil() || document.catalog_group.is_nil() || document.founders.empty() ||
      document.founders.size() > kMaxFounders) {
    return Error{Code::kInvalidArgument,
                 "a bootstrap document must name a cluster, a catalog group and 1 to 5 brokers; "
                 "this one names " +
                     std::to_string(document.founders.size())};
  }
  std::set<BrokerId> brokers;
  std::set<StoreId> stores;
  std::set<Uid> uids;
  bool named = false;
  for (const auto& founder : document.founders) {
    TRY(check_address(founder.address));
    brokers.insert(founder.address.broker);
    stores.insert(founder.address.store);
    uids.insert(founder.catalog_uid);
    named |= founder.address.broker == self.broker && founder.address.store == self.store;
  }
  size_t count = document.founders.size();
  if (brokers.size() != count || stores.size() != count || uids.size() != count ||
      uids.contains(Uid{})) {
    return Error{Code::kInvalidArgument,
                 "two initial brokers have the same broker ID, store ID or replica ID"};
  }
  if (!named) {
    return Error{Code::kWrongIdentity, "the bootstrap document does not name broker " +
                                           std::to_string(self.broker.value) + " with store ID " +
                                           self.store.text()};
  }
  return {};
}
}  // namespace

bool Founding::restore() {
  Bytes note = store_.note(kNote);
  if (note.empty()) return true;
  auto document = wire::decode_founding_document(note.view().subspan(1));
  uint8_t state = note.data()[0];
  if (!document.ok() || state < 1 || state > 2) return false;
  document_ = *document;
  broker_state_.founding = static_cast<wire::FoundingState>(state);
  if (broker_state_.founding == wire::FoundingState::kFounded) {
    broker_state_.cluster = document_->cluster;
    just_founded_ = true;
  }
  return true;
}

void Founding::keep(wire::FoundingState state, const wire::FoundingDocument& document) {
  Bytes encoded = wire::encode(document);
  std::vector<uint8_t> note{static_cast<uint8_t>(state)};
  note.insert(note.end(), encoded.data(), encoded.data() + encoded.size());
  store_.put_note(kNote, Bytes::take(std::move(note)));
  kept_in_ = store_.gathering();
  document_ = document;
  broker_state_.founding = state;
}

std::optional<Uid> Founding::catalog_uid() const {
  if (!document_) return std::nullopt;
  for (const auto& founder : document_->founders) {
    if (founder.address.store == self_.address.store) return founder.catalog_uid;
  }
  return std::nullopt;
}

Result<void> Founding::prepare(const wire::FoundingDocument& document) {
  TRY(check_document(document, self_.address));
  if (document_ && *document_ != document) {
    return Error{Code::kConflict, "broker " + std::to_string(self_.address.broker.value) +
                                      " already has the bootstrap document of cluster " +
                                      document_->cluster.text()};
  }
  if (!document_) keep(wire::FoundingState::kPrepared, document);
  return {};
}

Result<void> Founding::commit(const wire::FoundingDocument& document) {
  if (!document_ || *document_ != document) {
    return Error{
        Code::kConflict,
        "this broker has not prepared that bootstrap document; send the prepare step first"};
  }
  if (broker_state_.founding == wire::FoundingState::kFounded) return {};
  wire::Configuration configuration;
  for (const auto& founder : document.founders) {
    configuration.voters.push_back(
        {founder.catalog_uid, founder.address.broker, founder.address.store});
  }
  Uid uid = *catalog_uid();
  store::ReplicaSpec spec{uid, document.catalog_group, {}, kCatalogName, 0, 0};
  store_.make(spec, wire::encode(configuration));
  store_.set_life(uid, store::Life::kLive);
  keep(wire::FoundingState::kFounded, document);
  broker_state_.cluster = document.cluster;
  just_founded_ = true;
  reporter_.tell(events::kFounded,
                 {kv("cluster", document.cluster), kv("brokers", document.founders.size())});
  return {};
}

Result<void> Founding::join(const wire::FoundingDocument& document) {
  if (!document_ && !document.cluster.is_nil() && !document.catalog_group.is_nil())
    on_peer_document(document);
  if (!document.cluster.is_nil() && broker_state_.cluster == document.cluster) return {};
  return Error{Code::kConflict,
               name_of(self_.address.broker) + " cannot join cluster " + document.cluster.text()};
}

wire::FoundAnswer Founding::report() const {
  return {broker_state_.founding, self_.address, document_};
}

void Founding::handle(const ReplyTo& to, const wire::FoundRequest& request) {
  using Step = wire::FoundRequest::Step;
  if (request.step != Step::kInspect) {
    if (!request.document) {
      to.fail(Code::kInvalidArgument, "this initialization step needs the bootstrap document");
      return;
    }
    const Result<void> done = request.step == Step::kPrepare  ? prepare(*request.document)
                              : request.step == Step::kCommit ? commit(*request.document)
                                                              : join(*request.document);
    if (!done.ok()) {
      to.fail(done.error().code, done.error().text);
      return;
    }
    if (store_.dirty() || store_.writing()) {
      waiting_.emplace_back(store_.dirty() ? store_.gathering() : store_.gathering().previous(),
                            to);
      return;
    }
  }
  to.answer(report());
}

void Founding::on_durable() {
  while (!waiting_.empty() && waiting_.front().first <= store_.durable()) {
    waiting_.front().second.answer(report());
    waiting_.pop_front();
  }
}

void Founding::on_peer_document(const wire::FoundingDocument& document) {
  if (broker_state_.founding == wire::FoundingState::kFounded) return;
  bool ours = document_ && *document_ == document;
  if (ours && catalog_uid()) {
    (void)commit(document).ok();
    return;
  }
  if (document.founders.size() > kMaxFounders) return;
  if (document_) {
    LOG(kWarn, "a peer has a different bootstrap document from the one this broker prepared",
        kv("peer cluster", document.cluster), kv("prepared", document_->cluster));
    return;
  }
  for (const auto& founder : document.founders) {
    if (!check_address(founder.address).ok()) return;
    // A document that names this very store is this broker's own past: it prepared before it was
    // founded, so without the note there was a rollback and the old uid must not live again.
    if (founder.address.store == self_.address.store) return;
  }
  keep(wire::FoundingState::kFounded, document);
  broker_state_.cluster = document.cluster;
  just_founded_ = true;
  reporter_.tell(events::kJoined, {kv("cluster", document.cluster)});
}

void Founding::found_alone() {
  if (broker_state_.founding != wire::FoundingState::kBlank) return;
  wire::FoundingDocument document;
  document.cluster = random_.uuid<ClusterId>();
  document.catalog_group = random_.uuid<GroupId>();
  document.founders.push_back({self_.address, Uid{1}});
  document.group_partitions = 16;
  document.created_ms = turn_.wall_ms;
  CHECK(prepare(document).ok());
  CHECK(commit(document).ok());
}

}  // namespace strandlog::broker
