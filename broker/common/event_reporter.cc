#include "broker/common/event_reporter.h"

namespace strandlog::broker {

void EventReporter::tell_of(Uid uid, const EventKind& kind, std::vector<LogField> fields) {
  fields.insert(fields.begin(), kv("uid", uid));
  // Damage may have left no more of a replica than its number.
  const auto found = store_.replicas().find(uid);
  if (found != store_.replicas().end() && !found->second.spec.topic_name.empty()) {
    const store::ReplicaSpec& spec = found->second.spec;
    fields.insert(fields.begin(),
                  kv("partition", spec.topic_name + "/" + std::to_string(spec.partition)));
  }
  tell(kind, std::move(fields));
}

}  // namespace strandlog::broker
