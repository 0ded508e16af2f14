// Catalog: the transitions of links.
#include "broker/catalog/link_rows.h"
#include "broker/catalog/old_link_rows.h"
#include "broker/catalog/row_classes.h"

namespace strandlog::broker {

Result<void> Catalog::check(const wire::ChangeLink& change) const {
  TRY(links_.check(change));
  if (std::holds_alternative<transition::Remove>(change.transition) &&
      !linked_partitions(*this, links_.rows.at(change.name)).empty())
    return Error{Code::kConflict, "link " + change.name +
                                      " has read-only topics: end it with `strandlog link "
                                      "promote` or `strandlog link failover` first"};
  return {};
}

void Catalog::apply_one(const wire::ChangeLink& command) {
  link_outcome_ = check(command);
  if (link_outcome_.ok()) links_.apply(command, changes_.links);
}

// The level can rise between the proposal of such a row and its commit.
void Catalog::apply_link_row(const wire::ChangeConfigs& command) {
  link_outcome_ = {};
  if (feature_level_ >= kLevelTypedLinks) {
    link_outcome_ = Error{Code::kStale, "the feature level has just risen: retry"};
    return;
  }
  configs_.apply(command);
  changes_.configs.insert(command.entity);
  links_ = decode_link_rows(configs_.rows());
}

void Catalog::migrate_link_rows() {
  const std::vector<wire::ChangeConfigs> removals = plan_link_rows({}, configs_);
  if (feature_level_ < kLevelTypedLinks || removals.empty()) return;
  for (const wire::ChangeConfigs& removal : removals) {
    configs_.apply(removal);
    changes_.configs.insert(removal.entity);
  }
  links_.malformed.clear();
  changes_.links = links_.everything();
}

}  // namespace strandlog::broker
