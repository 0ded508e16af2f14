// Messages between brokers to frames and back.
#include "wire/codec_common.h"

namespace strandlog::wire {

void put_manual(const PeerMessage& message, schema::PeerMessage::Builder builder) {
  builder.setVersion(message.version);
  if (message.known) {
    builder.setKnownEpoch(message.known->boot_epoch.value);
    builder.setKnownBoot(message.known->boot_id.value);
    builder.setKnownRound(message.known->durable_round.value);
  }
  if (message.faulty) put_fields(message, builder.initCondition());
}
void read_manual(schema::PeerMessage::Reader reader, PeerMessage& message, Reading& reading) {
  if (reader.getKnownBoot() != 0) {
    message.known = RememberedStore{message.to_store,
                                    {reader.getKnownEpoch()},
                                    {reader.getKnownBoot()},
                                    {reader.getKnownRound()}};
  }
  if (reader.hasCondition()) read_fields(reader.getCondition(), message, reading);
}

void put_manual(const PeerMessage& message, schema::Condition::Builder builder) {
  put_list(*message.faulty, builder.initFaulty(count_of(*message.faulty)));
  if (message.longest_log) builder.setLongestLog(std::max<uint64_t>(*message.longest_log, 1));
}
void read_manual(schema::Condition::Reader reader, PeerMessage& message, Reading& reading) {
  read_list(reader.getFaulty(), message.faulty.emplace(), reading);
  if (uint64_t bytes = reader.getLongestLog()) message.longest_log = bytes;
}

Bytes encode(const PeerMessage& message) {
  return encode_frame<schema::PeerMessage>(schema::RootKind::PEER_MESSAGE, message);
}
Result<PeerMessage> decode_peer_message(ByteView frame) {
  return decode_frame<schema::PeerMessage, PeerMessage>(frame, schema::RootKind::PEER_MESSAGE);
}

}  // namespace strandlog::wire
