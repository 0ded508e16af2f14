// The catalog's rows of backups and queues. An input is KEY=VALUE.
#include "broker/catalog/state_tables.h"
#include "tests/fuzz/entries.h"

namespace strandlog::fuzz {

void feed_catalog_state(ByteView input) {
  using Kind = wire::ConfigEntity::Kind;
  const std::string text(text_of(input));
  const size_t equals = text.find('=');
  for (const Kind kind : {Kind::kBackup, Kind::kQueue, Kind::kLink}) {
    for (const char* name : {"archive", "restore", "producers", "topics-0"}) {
      broker::StateTables tables;
      tables.decode({kind, name}, {{text.substr(0, equals), text.substr(equals + 1)}});
      tables.decode({kind, name}, {});
      CHECK(tables.errors.empty() && tables.subscriptions.empty() &&
            tables.restored[0].ends.empty());
    }
  }
}

}  // namespace strandlog::fuzz
