// The table of all fuzz targets.
#include "tests/fuzz/entries.h"

namespace strandlog::fuzz {

const std::vector<Target>& targets() {
  static const std::vector<Target> kTargets = {{"frame", feed_frame},
                                               {"request", feed_request},
                                               {"answer", feed_answer},
                                               {"peer_message", feed_peer_message},
                                               {"command", feed_command},
                                               {"catalog_row", feed_catalog_row},
                                               {"group_command", feed_group_command},
                                               {"founding_document", feed_founding_document},
                                               {"configuration", feed_configuration},
                                               {"remembered_stores", feed_remembered_stores},
                                               {"batch", feed_batch},
                                               {"codecs", feed_codecs},
                                               {"entry", feed_entry},
                                               {"journal", feed_journal},
                                               {"segment", feed_segment},
                                               {"options", feed_options},
                                               {"text", feed_text},
                                               {"credentials", feed_credentials},
                                               {"log_state", feed_log_state},
                                               {"queue_state", feed_queue_state},
                                               {"key_index", feed_key_index},
                                               {"catalog_state", feed_catalog_state},
                                               {"archive", feed_archive},
                                               {"transaction_row", feed_transaction_row},
                                               {"avro", feed_avro},
                                               {"protobuf", feed_protobuf},
                                               {"registry", feed_registry},
                                               {"http_target", feed_http_target},
                                               {"kafka_request", feed_kafka_request},
                                               {"source_response", feed_source_response},
                                               {"source_profile", feed_source_profile},
                                               {"topic_file", feed_topic_file},
                                               {"json_filter", feed_json_filter},
                                               {"record_json", feed_record_json},
                                               {"segment_reference", feed_segment_reference},
                                               {"side_files", feed_side_files}};
  return kTargets;
}

}  // namespace strandlog::fuzz
