#include "broker/api/links.h"

#include "broker/link/led_links.h"
#include "broker/link/link_controller.h"

namespace strandlog::broker {
namespace {

constexpr size_t kMaxLinkRequests = 32, kMaxLinkSteps = 512;

class LinkService final : public Links {
 public:
  LinkService(const ShardContext& context, SourceNetwork* sources) : context_(context, sources) {}

  void handle(const ReplyTo& to, wire::LinkRequest request) override {
    follow_leadership();
    if (const auto located = context_.locator.leading_any(kCatalogPartition); !located.replica)
      return to.fail(located.error);
    if (!term_ || term_->requests.size() >= kMaxLinkRequests)
      return to.fail(Code::kBusy, "the controller is busy: retry");
    term_->requests.push_back({to, term_->controller.serve(std::move(request))});
  }

  void handle(const ReplyTo& to, wire::LinkStepRequest request) override {
    if (steps_.size() >= kMaxLinkSteps) return to.fail(Code::kBusy, "the leader is busy: retry");
    steps_.push_back({to, led_.serve(std::move(request))});
  }

  void tick() override {
    follow_leadership();
    if (term_) term_->controller.tick();
    if (!context_.catalog.awaits_recovery()) led_.tick();
  }

  void on_event(const ReplicaEvent& event, const Replica* /*replica*/) override {
    if (event.kind == ReplicaEvent::Kind::kLeads ||
        event.kind == ReplicaEvent::Kind::kLostLeadership)
      led_.on_leadership_change();
  }

  void run() override {
    if (context_.sources) context_.sources->poll();
  }

  void resume() override {
    end_lost_term();
    context_.scheduler.run(context_.turn.now);
    if (term_) Serving::respond(term_->requests);
    Serving::respond(steps_);
  }

  Time next_deadline() const override { return context_.scheduler.next_deadline(); }

 private:
  struct ControllerTerm {
    ControllerTerm(LinkContext& context, const Replica& catalog)
        : uid(catalog.spec.uid), term(catalog.group->term()), controller(context) {}

    Uid uid;
    Term term;
    LinkController controller;
    std::list<Serving> requests;
  };

  void end_lost_term() {
    if (!term_ || context_.led(term_->uid, term_->term)) return;
    for (const Serving& one : term_->requests)
      one.to.fail(Code::kNoLeader, "the controller has changed: retry");
    term_.reset();
  }

  void follow_leadership() {
    end_lost_term();
    if (context_.catalog.awaits_recovery()) return;  // a link may have ended
    if (const Replica* catalog = term_ ? nullptr : context_.led_catalog())
      term_.emplace(context_, *catalog);
  }

  LinkContext context_;
  LedLinks led_{context_};
  std::list<Serving> steps_;
  std::optional<ControllerTerm> term_;
};

}  // namespace

std::unique_ptr<Links> Links::create(const ShardContext& context, SourceNetwork* sources) {
  return std::make_unique<LinkService>(context, sources);
}

}  // namespace strandlog::broker
