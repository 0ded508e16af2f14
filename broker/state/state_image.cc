#include "broker/state/state_image.h"

#include "broker/catalog/old_link_rows.h"
#include "broker/catalog/row_classes.h"
#include "broker/state/access_state.h"
#include "wire/codec.h"

namespace strandlog::broker {

void add_offsets(GroupOffsets& offsets, const wire::groups::Commit& commit) {
  for (const wire::CommittedOffset& item : commit.items) offsets[commit.group][item.where] = item;
}

Result<StateImage> StateImage::of(const store::RestorePoint& point, const store::PointName& name) {
  StateImage image{point.catalog.has_value(), name.time_ms, name.archive.id, point.producer_range,
                   point.topics};
  AccessChanges unused;
  LinkChanges unused_links;
  DynamicConfigs::Rows rows;
  for (const std::string& encoded : point.requests) {
    ASSIGN(const wire::Request request, wire::decode_request(view_of(encoded)));
    if (const auto* configs = std::get_if<wire::ChangeConfigs>(&request.body)) {
      if (!configs->set.empty())
        rows[configs->entity].insert(configs->set.begin(), configs->set.end());
    } else if (const auto* access = std::get_if<wire::AlterAccessRequest>(&request.body)) {
      image.access.apply(access->change, unused);
    } else if (const auto* offsets = std::get_if<wire::CommitOffsetsRequest>(&request.body)) {
      add_offsets(image.offsets, offsets->commit);
    } else if (const auto* link = std::get_if<wire::ChangeLink>(&request.body);
               link != nullptr && image.links.check(*link).ok()) {
      image.links.apply(*link, unused_links);
      image.has_typed_links = true;
    } else {
      return Error{Code::kUnsupported, name.url() + ": it has an unknown kind of metadata"};
    }
  }
  if (!image.has_typed_links) image.links = decode_link_rows(rows);
  std::erase_if(rows, [](const auto& row) { return class_of(row.first) == RowClass::kLinks; });
  image.configs = DynamicConfigs(std::move(rows));
  return image;
}

// A broker of an earlier release replays the requests in this order.
store::RestorePoint StateImage::to_point() const {
  store::RestorePoint point{.producer_range = producer_range, .topics = topics};
  const auto add = [&](wire::RequestBody body) {
    wire::Request request;
    request.body = std::move(body);
    point.requests.emplace_back(wire::encode(request).text());
  };
  for (wire::ChangeConfigs& row : plan_whole_rows(configs, [](const auto&) { return true; }))
    add(std::move(row));
  for (wire::ChangeAccess& change : plan_added_access(access, {}))
    add(wire::AlterAccessRequest{std::move(change)});
  if (has_typed_links) {
    for (wire::ChangeLink& change : links.commands()) add(std::move(change));
  } else {
    for (wire::ChangeConfigs& row : plan_link_rows(links, {})) add(std::move(row));
  }
  return point;
}

}  // namespace strandlog::broker
