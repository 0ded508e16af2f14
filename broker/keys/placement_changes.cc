#include "broker/keys/placement_changes.h"

#include <algorithm>

#include "broker/catalog/key_checks.h"

namespace strandlog::broker {
namespace {

bool moves_keys(const CatalogTopic& topic, const wire::AlterTopicRequest& request) {
  SettingMap settings = topic.settings;
  for (const std::string& name : request.unset) settings.erase(name);
  for (const auto& [name, value] : request.set) settings[name] = value;
  if (!has_key_index(settings)) return false;
  if (request.partitions > topic.partitions.size()) return true;
  // Another partitioner is the way out for a topic whose keys do not fit this one.
  return topic.keys && topic.keys->unchecked.empty() && topic.keys->misplaced.empty() &&
         topic.partitions.size() > 1 &&
         key_partitioner_of(settings) != key_partitioner_of(topic.settings);
}

}  // namespace

void PlacementChanges::admit(const ReplyTo& to, const wire::AlterTopicRequest& request,
                             uint32_t deadline_ms, std::function<void()> proceed) {
  constexpr size_t kMaxChecks = 100;
  const CatalogTopic* topic = router_.catalog().topic_named(request.name);
  // A link must follow its source.
  if (topic == nullptr || to.principal.kind == Principal::Kind::kBroker ||
      !moves_keys(*topic, request))
    return proceed();
  if (checks_.size() >= kMaxChecks)
    return to.fail(Code::kBusy, "too many indexed topics are being changed: retry");
  wire::ListOffsetsRequest ends;
  for (uint32_t i = 0; i < topic->partitions.size(); ++i) ends.items.push_back({{topic->id, i}});
  const int64_t ms = deadline_ms / 2;
  checks_.push_back(
      {to, std::move(proceed), router_.ask_leaders<wire::ListOffsetsAnswer>(ends, {ms, ms})});
}

void PlacementChanges::resume() {
  std::erase_if(checks_, [](Check& check) {
    if (!check.ends.is_done()) return false;
    const auto logs = check.ends.take();
    const auto failed = std::ranges::find_if(logs, [](const auto& log) { return !!log.error; });
    if (failed != logs.end()) {
      check.to.fail(Code::kBusy,
                    "cannot tell whether the indexed topic has records: " + failed->error->text);
    } else if (std::ranges::any_of(logs, [](const auto& log) { return log.start < log.end; })) {
      check.to.fail(Code::kConflict,
                    "a topic with key.index=true cannot get more partitions or another partitioner "
                    "while it has records, "
                    "because its keys would move: replay it into a new topic");
    } else {
      check.proceed();
    }
    return true;
  });
}

}  // namespace strandlog::broker
