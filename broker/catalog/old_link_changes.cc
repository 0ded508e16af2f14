// The part of old_link_rows.h that plans commands. The codec itself needs nothing of the catalog.
#include "broker/catalog/old_link_rows.h"
#include "broker/catalog/row_classes.h"

namespace strandlog::broker {

// Claims can move between rows, so the rows that go come after those that change.
std::vector<wire::ChangeConfigs> plan_link_rows(const LinkTables& wanted,
                                                const DynamicConfigs& configs) {
  std::vector<wire::ChangeConfigs> changes = plan_row_changes(
      DynamicConfigs(encode_link_rows(wanted)), configs, rows_of(RowClass::kLinks), true);
  std::ranges::stable_sort(changes, {}, [](const wire::ChangeConfigs& change) {
    return std::pair(!change.entity.name.contains('/'), change.replaces_all);
  });
  return changes;
}

}  // namespace strandlog::broker
