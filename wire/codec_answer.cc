// Client answers to frames and back.
#include "wire/codec_common.h"

namespace strandlog::wire {

/// A later code travels as a code of version 1 that makes the client do the right thing.
static Code code_for_wire_version_1(Code code) {
  if (code <= range_of(code).last) return code;
  return is_retriable(code) ? Code::kBusy : Code::kUnsupported;
}

void put_manual(const WireError& error, schema::WireError::Builder builder) {
  builder.setCode(to_raw<uint16_t>(code_for_wire_version_1(error.code)));
}
void read_manual(schema::WireError::Reader reader, WireError& error, Reading& reading) {
  read_value(reader.getCode(), error.code, reading);
}

void put_manual(const FetchAnswer::Item& item, schema::FetchAnswer::Item::Builder builder) {
  if (item.follower == BrokerId{}) return;
  builder.setFollower(item.follower.value);
  builder.setFollowerAddress(text_ptr(item.follower_address));
}
void read_manual(schema::FetchAnswer::Item::Reader reader, FetchAnswer::Item& item,
                 Reading& reading) {
  item.follower = {reader.getFollower()};
  read_value(reader.getFollowerAddress(), item.follower_address, reading);
}

void put_manual(const OffsetsForTimesAnswer::Item& item, schema::TimeResult::Builder builder) {
  builder.setFound(item.timestamp_ms.has_value());
  builder.setTimestampMs(item.timestamp_ms.value_or(0));
}
void read_manual(schema::TimeResult::Reader reader, OffsetsForTimesAnswer::Item& item, Reading&) {
  if (reader.getFound()) item.timestamp_ms = reader.getTimestampMs();
}

static Bytes encode_whole(const Answer& answer) {
  return encode_frame<schema::Answer>(schema::RootKind::ANSWER, answer);
}

Bytes encode(const Answer& answer) {
  Bytes frame = encode_whole(answer);
  if (frame.size() <= kMaxControlFrame) return frame;
  if (std::holds_alternative<DescribeGroupsAnswer>(answer.body)) {
    Answer shorter = answer;
    for (GroupState& group : std::get<DescribeGroupsAnswer>(shorter.body).groups)
      group.share_topics();
    frame = encode_whole(shorter);
    if (frame.size() <= kMaxControlFrame) return frame;
  }
  // No receiver would read it: an error that arrives is better than an answer that does not.
  Answer refusal{answer.id, answer.cluster, answer.throttle_ms, WireError{}, {}};
  refusal.error->code = Code::kTooLarge;
  refusal.error->text = "the response has " + std::to_string(frame.size()) +
                        " bytes and the limit is " + std::to_string(kMaxControlFrame) +
                        "; request less at a time";
  return encode_whole(refusal);
}

Result<Answer> decode_answer(ByteView frame) {
  return decode_frame<schema::Answer, Answer>(frame, schema::RootKind::ANSWER);
}

}  // namespace strandlog::wire
