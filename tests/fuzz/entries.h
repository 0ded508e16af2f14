// The fuzz entry functions, one per decoder of outside bytes; libFuzzer and the replay test call
// the same ones.
#pragma once

#include <string>
#include <vector>

#include "base/bytes.h"

namespace strandlog::fuzz {

/// Feeds `input` to one decoder, as it is and again with its checksums made right; stops the
/// process when an invariant of the decoder breaks.
using Entry = void (*)(ByteView input);

struct Target {
  std::string name;  ///< also the folder of its corpus
  Entry entry;
};

const std::vector<Target>& targets();

// frames.cc: what is accepted survives another round
void feed_frame(ByteView input);
void feed_request(ByteView input);
void feed_answer(ByteView input);
void feed_peer_message(ByteView input);
void feed_command(ByteView input);
void feed_catalog_row(ByteView input);
void feed_group_command(ByteView input);
void feed_transaction_row(ByteView input);
void feed_founding_document(ByteView input);
void feed_configuration(ByteView input);
void feed_remembered_stores(ByteView input);

void feed_batch(ByteView input);              // batch.cc
void feed_codecs(ByteView input);             // codecs.cc
void feed_entry(ByteView input);              // entry.cc
void feed_journal(ByteView input);            // journal.cc
void feed_segment(ByteView input);            // segment.cc
void feed_segment_reference(ByteView input);  // segment_reference.cc
void feed_side_files(ByteView bytes);         // side_files.cc
void feed_kafka_request(ByteView input);      // kafka.cc
void feed_http_target(ByteView input);        // http_target.cc
void feed_credentials(ByteView input);        // credentials.cc
void feed_log_state(ByteView input);          // log_state.cc
void feed_queue_state(ByteView input);        // queue_state.cc
void feed_key_index(ByteView input);          // key_index.cc
void feed_catalog_state(ByteView input);      // catalog_state.cc
void feed_archive(ByteView input);            // archive.cc
void feed_avro(ByteView input);               // decoding.cc
void feed_protobuf(ByteView input);           // decoding.cc
void feed_registry(ByteView input);           // decoding.cc
void feed_source_response(ByteView input);    // source.cc
void feed_source_profile(ByteView input);     // source.cc
void feed_topic_file(ByteView input);         // topic_file.cc
void feed_json_filter(ByteView input);        // json_filter.cc
void feed_record_json(ByteView input);        // record_json.cc
void feed_options(ByteView input);            // options.cc
void feed_text(ByteView input);               // text.cc

}  // namespace strandlog::fuzz
