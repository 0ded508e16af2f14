#include "broker/queue/delivery_parts.h"

namespace strandlog::broker {
namespace {

Error part_is_missing() {
  return {Code::kStale, "the other parts of the queue's state are gone: retry"};
}

}  // namespace

Result<void> DeliveryParts::check_room(uint64_t bytes) const {
  if (bytes > wire::kMaxDeliveryBytes)
    return Error{Code::kTooLarge, "a link copies at most 64 MiB of a queue's state"};
  for (const States* states : {&exports_, &imports_}) {
    for (const auto& [name, kept] : *states) bytes += kept.bytes.capacity();
  }
  if (bytes <= 2 * wire::kMaxDeliveryBytes) return {};
  return Error{Code::kBusy, "the states of too many queues are being copied: retry"};
}

Result<std::string> DeliveryParts::split(const Name& name, std::string whole,
                                         wire::DeliveryPart& part) {
  part = {};
  if (whole.size() <= part_bytes_) return whole;
  TRY(check_room(whole.size()));
  part = {wire::queue_hash(whole), whole.size()};
  exports_[{name, part.hash}].bytes = std::move(whole);
  return read(name, part);
}

Result<std::string> DeliveryParts::read(const Name& name, const wire::DeliveryPart& part) {
  const auto found = exports_.find({name, part.hash});
  if (found == exports_.end() || part.position >= found->second.bytes.size())
    return part_is_missing();
  found->second.expires = expiry();
  std::string bytes = found->second.bytes.substr(part.position, part_bytes_);
  if (part.position + bytes.size() == found->second.bytes.size()) exports_.erase(found);
  return bytes;
}

Result<std::string> DeliveryParts::join(const Name& name, const wire::DeliveryPart& part,
                                        std::string bytes) {
  if (part.bytes == 0) return bytes;
  if (part.position == 0) {
    imports_.erase({name, part.hash});
    TRY(check_room(part.bytes));
    imports_[{name, part.hash}].bytes.reserve(part.bytes);
  }
  const auto found = imports_.find({name, part.hash});
  if (found == imports_.end() || part.position > found->second.bytes.size() ||
      part.bytes > found->second.bytes.capacity())
    return part_is_missing();
  found->second.expires = expiry();
  found->second.bytes.replace(part.position, std::string::npos, bytes);
  if (found->second.bytes.size() < part.bytes) return std::string();
  std::string whole = std::move(imports_.extract(found).mapped().bytes);
  if (wire::queue_hash(whole) != part.hash) return part_is_missing();
  return whole;
}

void DeliveryParts::expire() {
  for (States* states : {&exports_, &imports_})
    std::erase_if(*states, [this](const auto& one) { return one.second.expires <= now_; });
}

}  // namespace strandlog::broker
