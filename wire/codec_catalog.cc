// Catalog commands and rows, the founding document, configurations and remembered stores.
#include "wire/codec_common.h"

namespace strandlog::wire {

Bytes encode(const catalog::Command& command) {
  return encode_frame<schema::Command>(schema::RootKind::COMMAND, command);
}
Result<catalog::Command> decode_command(ByteView frame) {
  return decode_frame<schema::Command, catalog::Command>(frame, schema::RootKind::COMMAND);
}

Bytes encode(const catalog::Row& row) {
  return encode_frame<schema::CatalogRow>(schema::RootKind::CATALOG_ROW, row);
}
Result<catalog::Row> decode_catalog_row(ByteView frame) {
  return decode_frame<schema::CatalogRow, catalog::Row>(frame, schema::RootKind::CATALOG_ROW);
}

Bytes encode(const FoundingDocument& document) {
  return encode_frame<schema::FoundingFrame>(schema::RootKind::FOUNDING_DOCUMENT, document);
}
Result<FoundingDocument> decode_founding_document(ByteView frame) {
  return decode_frame<schema::FoundingFrame, FoundingDocument>(frame,
                                                               schema::RootKind::FOUNDING_DOCUMENT);
}

Bytes encode(const Configuration& configuration) {
  return encode_frame<schema::Configuration>(schema::RootKind::CONFIGURATION, configuration);
}
Result<Configuration> decode_configuration(ByteView frame) {
  return decode_frame<schema::Configuration, Configuration>(frame, schema::RootKind::CONFIGURATION);
}

Bytes encode(const std::vector<RememberedStore>& stores) {
  return encode_frame<schema::RememberedStores>(schema::RootKind::REMEMBERED_STORES, stores);
}
Result<std::vector<RememberedStore>> decode_remembered_stores(ByteView frame) {
  return decode_frame<schema::RememberedStores, std::vector<RememberedStore>>(
      frame, schema::RootKind::REMEMBERED_STORES);
}

}  // namespace strandlog::wire
