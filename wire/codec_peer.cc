// Messages between brokers to frames and back.
#include "wire/codec_common.h"
#include "wire/schema/peer.capnp.h"

namespace strandlog::wire {

using Kind = RaftMessage::Kind;

// ------------------------------------------------------------------------------------ building

static void put(const RaftMessage& message, schema::RaftMessage::Builder builder) {
  builder.setKind(static_cast<schema::RaftMessage::Kind>(message.kind));
  put_uuid(message.group, builder.getGroup());
  builder.setFrom(message.from.value);
  builder.setTo(message.to.value);
  builder.setTerm(message.term.value);
  builder.setPre(message.pre);
  builder.setTransfer(message.transfer);
  builder.setGranted(message.granted);
  builder.setAccepted(message.accepted);
  builder.setQuiet(message.quiet);
  builder.setLast(message.last.value);
  builder.setLastTerm(message.last_term.value);
  builder.setPrev(message.prev.value);
  builder.setPrevTerm(message.prev_term.value);
  builder.setCommit(message.commit.value);
  builder.setMatch(message.match.value);
  builder.setHint(message.hint.value);
  builder.setHintTerm(message.hint_term.value);
  builder.setReadRound(message.read_round);
  builder.setRotten(message.rotten);
  builder.setDefersCommit(message.defers_commit);
  builder.setFrames(message.frames);
}

template <class Number>
static void put_ids(const std::vector<Number>& ids, capnp::List<uint64_t>::Builder list) {
  for (unsigned i = 0; i < list.size(); ++i) list.set(i, ids[i].value);
}

static void put(const LeaderNotice& notice, schema::LeaderNotice::Builder builder) {
  put_uuid(notice.group, builder.getGroup());
  builder.setTerm(notice.term.value);
  builder.setLeader(notice.leader.value);
  builder.setBroker(notice.broker.value);
  if (!notice.out_of_sync.empty())
    put_ids(notice.out_of_sync, builder.initOutOfSync(count_of(notice.out_of_sync)));
}

static void put(const ReplicaReport& report, schema::ReplicaReport::Builder builder) {
  builder.setUid(report.uid.value);
  put_uuid(report.store, builder.getStore());
  builder.setCreation(report.creation);
  builder.setDestroyed(report.destroyed);
}

static void put(const RegisterReport& report, schema::RegisterReport::Builder builder) {
  put(report.address, builder.initAddress());
  builder.setBootEpoch(report.boot_epoch.value);
  put(report.software, builder.initSoftware());
}

static void put(const CatalogEntries& entries, schema::CatalogEntries::Builder builder) {
  builder.setFirst(entries.first.value);
  builder.setCommit(entries.commit.value);
  builder.setFrames(entries.frames);
}

static void put_sender(const PeerMessage& message, schema::PeerMessage::Builder root) {
  root.setVersion(message.version);
  put_uuid(message.cluster, root.getCluster());
  root.setFrom(message.from.value);
  put_uuid(message.store, root.getStore());
  root.setBootEpoch(message.boot_epoch.value);
  root.setBootId(message.boot_id.value);
  root.setDurableRound(message.durable_round.value);
  put_uuid(message.to_store, root.getToStore());
  root.setToBoot(message.to_boot.value);
  root.setSentAt(message.sent_at.us);
  root.setHeardAt(message.heard_at.us);
  if (message.known) {
    root.setKnownEpoch(message.known->boot_epoch.value);
    root.setKnownBoot(message.known->boot_id.value);
    root.setKnownRound(message.known->durable_round.value);
  }
  root.setCompared(message.compared);
  root.setOutcast(message.outcast);
  root.setReleased(message.released);
  root.setTaken(message.taken);
  root.setReadsPackedFrames(message.reads_packed_frames);
  root.setHasPackedFrames(message.has_packed_frames);
  root.setRequestFor(message.request_for.value);
  root.setLeadershipsLost(message.leaderships_lost);
  root.setSupportedLevel(message.supported_level);
  root.setOwnWallMs(message.clocks.own_ms);
  root.setConfirmedWallMs(message.clocks.confirmed_ms);
  root.setCatalogConfiguration(message.catalog.configuration.value);
  root.setCatalogHasLeader(message.catalog.has_leader);
  root.setFounding(static_cast<schema::FoundingState>(message.founding));
}

// ------------------------------------------------------------------------------------- reading

static RaftMessage get(schema::RaftMessage::Reader reader, Reading& reading) {
  RaftMessage message;
  message.kind =
      reading.choice(reader.getKind(), Kind::kVoteRequest, Kind::kEntries, "Raft message");
  message.group = get_uuid<GroupId>(reader.getGroup());
  message.from = {reader.getFrom()};
  message.to = {reader.getTo()};
  message.term = {reader.getTerm()};
  message.pre = reader.getPre();
  message.transfer = reader.getTransfer();
  message.granted = reader.getGranted();
  message.accepted = reader.getAccepted();
  message.quiet = reader.getQuiet();
  message.last = {reader.getLast()};
  message.last_term = {reader.getLastTerm()};
  message.prev = {reader.getPrev()};
  message.prev_term = {reader.getPrevTerm()};
  message.commit = {reader.getCommit()};
  message.match = {reader.getMatch()};
  message.hint = {reader.getHint()};
  message.hint_term = {reader.getHintTerm()};
  message.read_round = reader.getReadRound();
  message.rotten = reader.getRotten();
  message.defers_commit = reader.getDefersCommit();
  message.frames = reader.getFrames();
  return message;
}

template <class Number>
static std::vector<Number> get_ids(capnp::List<uint64_t>::Reader list, Reading& reading) {
  std::vector<Number> ids;
  if (!reading.admit(list.size())) return ids;
  for (const uint64_t id : list) ids.push_back({id});
  return ids;
}

static LeaderNotice get(schema::LeaderNotice::Reader reader, Reading& reading) {
  return {get_uuid<GroupId>(reader.getGroup()),
          {reader.getTerm()},
          {reader.getLeader()},
          {reader.getBroker()},
          get_ids<Uid>(reader.getOutOfSync(), reading)};
}

static ReplicaReport get(schema::ReplicaReport::Reader reader, Reading&) {
  return {{reader.getUid()},
          get_uuid<StoreId>(reader.getStore()),
          reader.getCreation(),
          reader.getDestroyed()};
}

static RegisterReport get(schema::RegisterReport::Reader reader, Reading& reading) {
  return {get(reader.getAddress(), reading),
          {reader.getBootEpoch()},
          get(reader.getSoftware(), reading)};
}

static CatalogEntries get(schema::CatalogEntries::Reader reader, Reading&) {
  return {{reader.getFirst()}, {reader.getCommit()}, reader.getFrames()};
}

static PeerMessage get_sender(schema::PeerMessage::Reader root, Reading& reading) {
  PeerMessage message;
  message.version = root.getVersion();
  message.cluster = get_uuid<ClusterId>(root.getCluster());
  message.from = {root.getFrom()};
  message.store = get_uuid<StoreId>(root.getStore());
  message.boot_epoch = {root.getBootEpoch()};
  message.boot_id = {root.getBootId()};
  message.durable_round = {root.getDurableRound()};
  message.to_store = get_uuid<StoreId>(root.getToStore());
  message.to_boot = {root.getToBoot()};
  message.sent_at = {root.getSentAt()};
  message.heard_at = {root.getHeardAt()};
  if (root.getKnownBoot() != 0) {
    message.known = RememberedStore{
        message.to_store, {root.getKnownEpoch()}, {root.getKnownBoot()}, {root.getKnownRound()}};
  }
  message.compared = root.getCompared();
  message.outcast = root.getOutcast();
  message.released = root.getReleased();
  message.taken = root.getTaken();
  message.reads_packed_frames = root.getReadsPackedFrames();
  message.has_packed_frames = root.getHasPackedFrames();
  message.request_for = {root.getRequestFor()};
  message.leaderships_lost = root.getLeadershipsLost();
  message.supported_level = root.getSupportedLevel();
  message.clocks = {root.getOwnWallMs(), root.getConfirmedWallMs()};
  message.catalog = {Index{root.getCatalogConfiguration()}, root.getCatalogHasLeader()};
  message.founding = get(root.getFounding(), reading);
  return message;
}

static void put(const DamagedEntries& entries, schema::DamagedEntries::Builder builder) {
  builder.setUid(entries.uid.value);
  builder.setFirst(entries.first.value);
  builder.setEnd(entries.end.value);
  builder.setNext(entries.next.value);
}

static DamagedEntries get(schema::DamagedEntries::Reader reader, Reading&) {
  return {{reader.getUid()}, {reader.getFirst()}, {reader.getEnd()}, {reader.getNext()}};
}

static void put(const SpaceClaim& claim, schema::SpaceClaim::Builder builder) {
  builder.setBroker(claim.broker.value);
  builder.setReplica(claim.replica.value);
  builder.setPurpose(static_cast<schema::SpaceClaim::Purpose>(claim.purpose));
  builder.setBytes(claim.bytes);
  builder.setGranted(claim.is_granted);
}
static SpaceClaim get(schema::SpaceClaim::Reader reader, Reading& reading) {
  using Purpose = SpaceClaim::Purpose;
  return {{reader.getBroker()},
          {reader.getReplica()},
          reading.choice(reader.getPurpose(), Purpose::kCompaction, Purpose::kMove, "purpose"),
          reader.getBytes(),
          reader.getGranted()};
}

static void put(const SpaceReport& report, schema::SpaceReport::Builder builder) {
  builder.setBudget(report.budget);
  builder.setUsed(report.used);
  builder.setDiskRoom(report.disk_room);
  builder.setForCopies(report.for_copies);
  builder.setForCompaction(report.for_compaction);
  put_all(report.claims, builder.initClaims(count_of(report.claims)));
  put_all(report.verdicts, builder.initVerdicts(count_of(report.verdicts)));
}
static SpaceReport get(schema::SpaceReport::Reader reader, Reading& reading) {
  return {reader.getBudget(),
          reader.getUsed(),
          reader.getDiskRoom(),
          reader.getForCopies(),
          reader.getForCompaction(),
          reading.all(reader.getClaims()),
          reading.all(reader.getVerdicts())};
}

Bytes encode(const PeerMessage& message) {
  FrameBuilder frame;
  auto root = frame.root<schema::PeerMessage>(schema::RootKind::PEER_MESSAGE);
  put_sender(message, root);
  if (message.document) put(*message.document, root.initDocument());
  if (message.registration) put(*message.registration, root.initRegistration());
  put_all(message.raft, root.initRaft(count_of(message.raft)));
  put_all(message.leaders, root.initLeaders(count_of(message.leaders)));
  put_all(message.replicas, root.initReplicas(count_of(message.replicas)));
  put_all(message.members, root.initMembers(count_of(message.members)));
  if (message.catalog_fetch) root.initCatalogFetch().setAfter(message.catalog_fetch->after.value);
  if (message.catalog_entries) put(*message.catalog_entries, root.initCatalogEntries());
  if (!message.request.empty()) root.setRequest(data_ptr(message.request));
  if (!message.response.empty()) root.setResponse(data_ptr(message.response));
  if (message.faulty) {
    auto condition = root.initCondition();
    put_ids(*message.faulty, condition.initFaulty(count_of(*message.faulty)));
    put_all(message.damaged, condition.initDamaged(count_of(message.damaged)));
    put_all(message.lacking, condition.initLacking(count_of(message.lacking)));
    condition.setFull(message.full);
    condition.setCrowded(message.crowded);
    if (message.longest_log) condition.setLongestLog(std::max<uint64_t>(*message.longest_log, 1));
    if (message.space) put(*message.space, condition.initSpace());
    if (message.links) {
      auto links = condition.initLinks();
      put_ids(message.links->reachable, links.initReachable(count_of(message.links->reachable)));
      links.setStopping(message.links->is_stopping);
    }
  }
  return frame.finish();
}

Result<PeerMessage> decode_peer_message(ByteView frame) {
  return decode_frame<schema::PeerMessage>(
      frame, schema::RootKind::PEER_MESSAGE,
      [](schema::PeerMessage::Reader root, Reading& reading) {
        PeerMessage message = get_sender(root, reading);
        if (root.hasDocument()) message.document = get(root.getDocument(), reading);
        if (root.hasRegistration()) message.registration = get(root.getRegistration(), reading);
        message.raft = reading.all(root.getRaft());
        message.leaders = reading.all(root.getLeaders());
        message.replicas = reading.all(root.getReplicas());
        message.members = reading.all(root.getMembers());
        if (root.hasCatalogFetch())
          message.catalog_fetch = CatalogFetch{{root.getCatalogFetch().getAfter()}};
        if (root.hasCatalogEntries())
          message.catalog_entries = get(root.getCatalogEntries(), reading);
        message.request = Reading::data(root.getRequest());
        message.response = Reading::data(root.getResponse());
        if (root.hasCondition()) {
          message.faulty = get_ids<Uid>(root.getCondition().getFaulty(), reading);
          message.damaged = reading.all(root.getCondition().getDamaged());
          message.lacking = reading.all(root.getCondition().getLacking());
          message.full = root.getCondition().getFull();
          message.crowded = root.getCondition().getCrowded();
          if (uint64_t bytes = root.getCondition().getLongestLog()) message.longest_log = bytes;
          if (root.getCondition().hasSpace())
            message.space = get(root.getCondition().getSpace(), reading);
          if (root.getCondition().hasLinks()) {
            const auto links = root.getCondition().getLinks();
            message.links =
                LinkReport{get_ids<BrokerId>(links.getReachable(), reading), links.getStopping()};
          }
        }
        return message;
      });
}

}  // namespace strandlog::wire
