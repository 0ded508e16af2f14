// The catalog's rows of backups, queues and links. An input is KEY=VALUE.
#include "broker/catalog/old_link_rows.h"
#include "tests/fuzz/entries.h"

namespace strandlog::fuzz {

void feed_catalog_state(ByteView input) {
  using Kind = wire::ConfigEntity::Kind;
  const std::string text(text_of(input));
  const size_t equals = text.find('=');
  for (const Kind kind : {Kind::kBackup, Kind::kQueue}) {
    for (const char* name : {"archive", "restore", "producers", "topics-0"}) {
      broker::StateTables tables;
      tables.decode({kind, name}, {{text.substr(0, equals), text.substr(equals + 1)}});
      tables.decode({kind, name}, {});
      CHECK(tables.errors.empty() && tables.subscriptions.empty() &&
            tables.restored[0].ends.empty());
    }
  }
  for (const char* name :
       {"l", "l/acls", "l/topics", "l/groups", "l/ends", "l/findings", "~c/users"}) {
    broker::DynamicConfigs::Rows rows{{{Kind::kLink, "l"}, {{"id", "1"}}}};
    rows[{Kind::kLink, name}][text.substr(0, equals)] = text.substr(equals + 1);
    broker::LinkTables tables = broker::decode_link_rows(rows);
    tables.malformed.clear();
    CHECK(broker::decode_link_rows(broker::encode_link_rows(tables)) == tables);
  }
}

}  // namespace strandlog::fuzz
