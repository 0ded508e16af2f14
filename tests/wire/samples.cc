// Builds the samples: every field of the full ones differs from its default.
#include "tests/wire/samples.h"

#include <limits>

namespace strandlog::wire {
namespace {

constexpr uint64_t kBig = std::numeric_limits<uint64_t>::max();

template <class Uuid>
Uuid uuid(uint8_t seed) {
  Uuid id;
  for (size_t i = 0; i < 16; ++i) id.bytes[i] = static_cast<uint8_t>(seed + i);
  return id;
}

TopicPartition where(uint32_t partition) { return {uuid<TopicId>(0x40), partition}; }

BrokerAddress address(uint64_t n) {
  return {{n},
          uuid<StoreId>(static_cast<uint8_t>(n)),
          "host-" + std::to_string(n) + ":7400",
          "10.0.0.1:7500"};
}

FoundingDocument document() {
  FoundingDocument d;
  d.cluster = uuid<ClusterId>(1);
  d.catalog_group = uuid<GroupId>(2);
  d.founders = {{address(1), {11}}, {address(2), {12}}, {address(3), {13}}};
  d.group_partitions = 16;
  d.created_ms = -5;
  return d;
}

WireError not_leader() { return {Code::kNotLeader, "broker 3 leads", {3}, "host-3:7400"}; }

std::map<std::string, std::string> settings() {
  return {{"", "empty key"}, {"retention.ms", ""}, {"nul", std::string("a\0b", 3)}};
}

std::vector<CatalogReplica> replicas(uint64_t first) {
  return {{{first}, {1}, uuid<StoreId>(5)}, {{first + 1}, {2}, uuid<StoreId>(6)}};
}

Request request(RequestBody body) {
  return {kBig, 1234, uuid<ClusterId>(9), "client \xff", 77, kBig - 1, std::move(body)};
}

Answer answer(AnswerBody body) {
  return {42, uuid<ClusterId>(9), 250, std::nullopt, std::move(body)};
}

RaftMessage raft(RaftMessage::Kind kind) {
  RaftMessage m;
  m.kind = kind;
  m.group = uuid<GroupId>(0x77);
  m.from = {1}, m.to = {2}, m.term = {3};
  m.pre = m.transfer = m.granted = m.accepted = m.quiet = true;
  m.last = {4}, m.last_term = {5}, m.prev = {6}, m.prev_term = {7};
  m.commit = {8}, m.match = {9}, m.hint = {10}, m.hint_term = {11};
  m.read_round = 12, m.frames = 13;
  return m;
}

MetadataAnswer metadata() {
  MetadataAnswer m;
  m.cluster = uuid<ClusterId>(9);
  m.catalog_leader = {2}, m.catalog_index = 3;
  m.brokers = {{address(1), true, Wanted::kLeaving}, {address(2), false, Wanted::kActive, true}};
  MetadataAnswer::Partition partition;
  partition.partition = 7;
  partition.group = uuid<GroupId>(8);
  partition.created = true;
  partition.leader = {1}, partition.term = {2};
  partition.replicas = {{{1}, {21}, false, true}, {{2}, {22}, true}};
  partition.move = MetadataAnswer::Move{{3}, {23}, {22}, true, true};
  partition.copies = 3;
  m.topics = {{"orders", uuid<TopicId>(3), std::nullopt, settings(), {partition, {}}},
              {"missing", {}, not_leader(), {}, {}}};
  return m;
}

GroupMember member(const std::string& id) {
  return {id, "instance", "client", {"orders", ""}, 45'000};
}

DescribePartitionsAnswer described() {
  DescribePartitionsAnswer::Item item;
  item.where = where(1);
  item.term = {5};
  item.replicas = {{{1}, {2}, ReplicaCondition::kInSync, {3}, kBig},
                   {{2}, {3}, ReplicaCondition::kFaulty, {4}},
                   {{3}, {4}, ReplicaCondition::kOffline, {5}}};
  item.start = {1}, item.high_watermark = {2}, item.end = {3}, item.bytes = 4;
  return {{item, {where(2), not_leader(), {}, {}, {}, {}, {}, 0}}};
}

StatusAnswer status() {
  StatusAnswer s;
  s.broker = {1};
  s.store = uuid<StoreId>(2);
  s.cluster = uuid<ClusterId>(3);
  s.founding = FoundingState::kFounded;
  s.version = "0.1.0";
  s.state = "ready";
  s.boot_epoch = {4};
  s.counters = {{"a", 1}, {"b", kBig}};
  s.histograms = {{"flush_us", {1, 2, 3, 4, 5, 6}}};
  return s;
}

security::User sample_user() {
  const std::string digest(64, '\1');
  return {"alice",
          {{security::Hash::kSha512, 4096, std::string("s\0t", 3), digest, digest}},
          {{std::string(32, '\2')}},
          true};
}

security::Acl sample_acl() {
  return {"*", security::Resource::kGroup, true, "g", security::Operation::kDescribe, "::1", true};
}

ChangeAccess sample_access_change() {
  return {{{UserChange::Action::kUpsert,
            sample_user(),
            {security::Hash::kSha256},
            sample_user().keys,
            true},
           {}},
          {sample_acl()},
          {{}},
          {{"alice", 0, INT64_MAX, std::nullopt}}};
}

RestoreState sample_restored_state() {
  return {{{uuid<TopicId>(1), 3, kBig, {{"q", {4}, uuid<TopicId>(5), {6}}}}},
          {{where(1), {PartitionRecovery::Step::kHeld, ArchiveUse::kIgnored, 7, -8}}}};
}

StoredLink sample_link() {
  return {{"l",
           "1",
           LinkRow::State::kFailedOver,
           2,
           "s",
           "c",
           {"a*"},
           {"b"},
           true,
           3,
           4,
           kBig,
           {"m"},
           true,
           true,
           true,
           true},
          {{{"t", {uuid<TopicId>(1), 2, {{3}}, true, 4, 5}}},
           {{"g", {MovedGroup::Reason::kPromoted, {6, kBig}}}},
           {{uuid<TopicId>(2), 7}},
           {"q"},
           {{"q", "8"}},
           {{"gap"}, {"note"}, 9},
           LinkCut{{{where(1), {10}, {{11, {12}}}}}}}};
}

SourceClaims sample_claims() {
  return {"c", {{"a", {0, 1}}}, {{"u", {2, 2, true}}}, {{"q", {kBig}}}};
}

BackupItem sample_recovery_item() {
  return {
      .where = where(1),
      .question = SurveyQuestion{uuid<GroupId>(1), {2}, {3}, 4, 5, kBig},
      .survey = ReplicaSurvey{true, true, true, true, {1}, {2}, {3}, {4}, {5}, 6, 7, 8, 9, 10, 11},
      .groups = GroupsPage{"g", 1, true, {{"g", "", {{where(1), {2}}}}}, {{"t"}}, {{1, 2, 3}}}};
}

}  // namespace

GroupState sample_group() {
  return {"g",
          kBig,
          {member("m"), {}},
          {{where(1), "m"}, {where(2), ""}},
          {{where(1), {kBig}, "note", -4}, {where(2), {0}}},
          5,
          {where(3)}};
}

static TransactionState sample_transaction() {
  return {"t",  TransactionPhase::kPrepareAbort, 1, 2, 3, 4, 5, kBig, 7, 8, 9, 10, {where(1)},
          {"g"}};
}

std::vector<groups::Command> sample_group_commands() {
  return {groups::Join{},
          groups::Join{"g", member("m")},
          groups::Leave{"g", "m"},
          groups::DropTopic{"g", "t", {where(1), where(2)}, true},
          groups::Give{"g", {{where(1), "", "m"}, {where(2), "m", ""}}},
          groups::Commit{"g", "m", {{where(1), {2}}}},
          groups::Forget{"g", 5},
          groups::Commit{"g", "m", {}, 1, 2, true, true},
          groups::Join{"g", {"m", "i", "c", {"t", "u"}, 5, "host", "range", "u.*", {"t"}}},
          groups::SetGeneration{"g",
                                {3,
                                 "consumer",
                                 "range",
                                 "m",
                                 {{"m", "i", "c", "host", 1, 2, std::string("\0\xff", 2), "a"}}}},
          groups::SnapshotPart{1, 2, {"row", ""}},
          groups::Commit{.group = "g",
                         .member = "m",
                         .items = {{where(1), {2}}},
                         .transactional_id = "t",
                         .producer = 1,
                         .epoch = 2,
                         .transaction = 3,
                         .serial = 4},
          sample_transaction(),
          WriteMarkersRequest{1, 2, 3, true, {}, "g"},
          WriteMarkersRequest{.producer = 1,
                              .epoch = 2,
                              .serial = 3,
                              .commits = true,
                              .group = "g",
                              .offsets = {{where(1), Offset{kBig}, "m"}}}};
}

std::vector<Request> sample_requests() {
  CreateTopicRequest create{"orders", 12, 3, settings()};
  std::vector<RequestBody> bodies = {
      MetadataRequest{},
      MetadataRequest{{"", "orders"}, true, true, 7},
      ProduceRequest{},
      ProduceRequest{1, {{where(0), 1, 0}, {where(1), 1000, 7}}},
      FetchRequest{},
      FetchRequest{1, 2, 3, {{where(0), {kBig}, 5}, {where(9), {0}, 0}}},
      FetchRequest{.items = {}, .of_copy = true},
      ListOffsetsRequest{},
      ListOffsetsRequest{{{where(1)}, {where(2), 1'700'000'000'000}}},
      CreateTopicRequest{},
      CountRecordsRequest{{{{TopicId{{1}}, 2}, Offset{kBig}, 5}}},
      OffsetsForTimesRequest{{{{TopicId{{1}}, 2}, kMaxTimestamp}}},
      ReadKeysRequest{{{{TopicId{{1}}, 2}, "key", 5, {3}, {kBig}, true}, {}}},
      ReportKeyChecks{{{{TopicId{{1}}, 2}, {kBig}, true}}},
      ProduceRequest{.items = {{.where = where(1),
                                .term = {7},
                                .needs_index = true,
                                .conditions = {{1, kAbsentKey}}}}},
      SetLogStartRequest{{{{TopicId{{1}}, 2}, Offset{kBig}}}},
      ReassignRequest{{{{TopicId{{1}}, 2}, Reassignment::Action::kAssign, 3, {{1}, {kBig}}}, {}}},
      AlterAccessRequest{sample_access_change()},
      UndeleteTopicRequest{"orders", "0123"},
      ChangeConfigs{{ConfigEntity::Kind::kUserClient, "app", "alice"}, settings(), {"a"}, true},
      DescribeAccessRequest{DescribeAccessRequest::Part::kQuotas, "alice"},
      BalanceRequest{BalanceRequest::Action::kResume},
      RepairRequest{RepairRequest::Action::kSetBrokerCount, kBig},
      ReportSizesRequest{{{{TopicId{{1}}, 2}, kBig}}},
      TransferLeaderRequest{{}, {2}, true},
      FetchRequest{1, 2, 3, {}, false, "east"},
      GroupHeartbeatRequest{"g", {}, 1, {}, 0, false, true, true, true, true},
      create,
      DeleteTopicRequest{},
      DeleteTopicRequest{"orders"},
      AlterTopicRequest{},
      AlterTopicRequest{
          "orders", settings(), {"", "retention.ms"}, 7, {{BrokerId{2}, BrokerId{1}}, {}}},
      TrimRequest{},
      TrimRequest{{{where(0), {kBig}}, {where(9), {0}}}, true},
      DescribePartitionsRequest{},
      DescribePartitionsRequest{{where(3)}},
      StatusRequest{},
      EventsRequest{kBig, 7},
      ListConnectionsRequest{kBig},
      AcceptTimeRequest{},
      DescribeSettingsRequest{{{"orders", settings(), {"a"}, true}, {""}}, settings(), {"b"}},
      ProducerIdRequest{},
      GroupHeartbeatRequest{},
      GroupHeartbeatRequest{"g", member("m"), 9, {where(1), where(2)}, 3, true},
      CommitOffsetsRequest{},
      CommitOffsetsRequest{{"g", "m", {{where(1), {2}, "note", 3}}}},
      DescribeGroupsRequest{},
      DescribeGroupsRequest{1, {"g", ""}},
      DeleteGroupRequest{},
      DeleteGroupRequest{"g"},
      ProduceRequest{2, {{where(0), 1, 0}}, "t", kBig},
      FetchRequest{
          .items = {}, .reads_compacted = true, .reads_committed = true, .reads_thinned = true},
      CompactRequest{{{where(0), {kBig}, true}}},
      TransactionRequest{},
      TransactionRequest{
          TransactionRequest::Action::kTerminate, "t", 1, 2, 3, 4, {where(1)}, {"g"}},
      WriteMarkersRequest{1, 2, kBig, true, {where(1)}},
      DescribeTransactionsRequest{1, "t", 2},
      FoundRequest{},
      FoundRequest{FoundRequest::Step::kCommit, document()},
      FoundRequest{FoundRequest::Step::kPrepare, FoundingDocument{}},
      WantBrokerRequest{},
      WantBrokerRequest{{1}, Wanted::kDraining},
      MoveReplicaRequest{},
      MoveReplicaRequest{where(1), {2}, {3}, true},
      CancelMoveRequest{},
      CancelMoveRequest{where(1)},
      TransferLeaderRequest{},
      TransferLeaderRequest{where(1), {2}},
      WriteOffRequest{},
      WriteOffRequest{where(1), true, ArchiveUse::kIgnored},
      QueueFetchRequest{"q",
                        "m",
                        {{where(1), true, {{{kBig}, 2, Acknowledgement::Kind::kRenew}}}},
                        1,
                        2,
                        3,
                        true,
                        kBig,
                        true,
                        true,
                        true},
      QueueOffsetsRequest{"q",
                          {{where(1), {kBig}, {{{1}, {kBig}}}}},
                          true,
                          4,
                          QueueOffsetsRequest::Action::kPurge,
                          5,
                          ListedJobs::State::kDead},
      QueueHeartbeatRequest{"q", "m", QueueHeartbeatRequest::Action::kLeave, "c", {"t"}},
      AlterQueueRequest{"q", AlterQueueRequest::Action::kDeleteWithConfigs, {"t"}, settings()},
      DescribeQueuesRequest{1, "q"},
      BackupRequest{BackupRequest::Action::kRecover, 1, "s3://b", "a", 2, "t", "u", true, true,
                    true},
      BackupStepRequest{BackupStepRequest::Step::kRestore, kBig, "s3://b", 3, {{where(1), "d", 4}}},
      LinkRequest{
          LinkRequest::Action::kDelete, "n", true, "s", {"a*"}, {"b"}, true, 3, kBig, 5, true},
      LinkStepRequest{LinkStepRequest::Step::kCompareEnds, kBig, {where(1)}, 2, "s", "c"},
      LinkRequest{.copies_quotas = true,
                  .copies_users = true,
                  .copies_certificates = true,
                  .accepts_empty_tails = true,
                  .adopted = {"a"},
                  .promoted_topics = {"t"},
                  .promoted_groups = {"g"}},
      QueueOffsetsRequest{.queue = "q",
                          .items = {{.where = where(1), .delivery = "d"}},
                          .exports = true,
                          .copied_by = kBig,
                          .keeps_finished = true},
      BackupRequest{.action = BackupRequest::Action::kPlanRestore,
                    .archive_use = ArchiveUse::kRequired},
      BackupStepRequest{BackupStepRequest::Step::kWriteGroups, 1, "", 2, {sample_recovery_item()}},
      sample_restored_state(),
      QueueOffsetsRequest{
          .queue = "q", .items = {{where(1), {5}}}, .resets = true, .skips_jobs = true},
      QueueOffsetsRequest{.queue = "q",
                          .items = {{.where = where(1), .part = {kBig, 2, 3}}},
                          .action = QueueOffsetsRequest::Action::kCancel,
                          .exports_pages = true,
                          .pages_expired = true,
                          .is_by_key = true,
                          .key = "k",
                          .finds_delays = true},
      ChangeLink{"l", "1", transition::Recover{sample_link()}}};
  std::vector<Request> out = {Request{}};
  for (RequestBody& body : bodies) out.push_back(request(std::move(body)));
  out.push_back(request(ProduceRequest{}));
  out.back().has_packed_frames = true;
  return out;
}

std::vector<Answer> sample_answers() {
  std::vector<AnswerBody> bodies = {
      std::monostate{},
      MetadataAnswer{},
      metadata(),
      ProduceAnswer{},
      ProduceAnswer{
          {{where(0), std::nullopt, {5}, -6, {{5}, {kBig}}}, {where(1), not_leader(), {}, 0}}},
      ProducerIdAnswer{},
      ProducerIdAnswer{7},
      GroupHeartbeatAnswer{},
      GroupHeartbeatAnswer{1, {where(1), where(2)}},
      CommitOffsetsAnswer{},
      CommitOffsetsAnswer{{where(1)}},
      TransactionAnswer{1, 2, kBig},
      DescribeTransactionsAnswer{{sample_transaction(), {}}, true},
      DescribeGroupsAnswer{},
      DescribeGroupsAnswer{{sample_group(), {}}},
      FetchAnswer{},
      FetchAnswer{{{.where = where(0),
                    .error = {},
                    .high_watermark = {},
                    .stable_end = {},
                    .log_start = {},
                    .is_end = true}}},
      FetchAnswer{
          {{where(0), std::nullopt, {5}, {6}, {7}, 8}, {where(1), not_leader(), {}, {}, {}, 0}}},
      ListOffsetsAnswer{},
      ListOffsetsAnswer{{{where(0), std::nullopt, {5}, {6}}, {where(1), WireError{}, {}, {}}}},
      CreateTopicAnswer{},
      CreateTopicAnswer{uuid<TopicId>(1), 2, 3},
      DeleteTopicAnswer{},
      DeleteTopicAnswer{7},
      TrimAnswer{},
      TrimAnswer{{{where(0), std::nullopt, {5}, {6}}, {where(1), not_leader(), {}, {}}}},
      DescribePartitionsAnswer{},
      described(),
      StatusAnswer{},
      EventsAnswer{},
      ListConnectionsAnswer{{{"kafka", "alice", "app", "10.0.0.1", kBig, 2, 3}, {}}, kBig},
      DescribeSettingsAnswer{{{WireError{Code::kNotFound, "gone", {}, {}}, "a"},
                              {{},
                               "",
                               {{"a", "1", "file", "2", "topic", false, "log.a"}},
                               {7, -1, true, false},
                               {-1, 9, false, true, 1, 2, true}}}},
      QueueFetchAnswer{
          {{where(1), not_leader(), not_leader(), {{{kBig}, 2, 3}}, 4, true, {{{5}}}}, {}},
          6,
          true,
          true},
      QueueOffsetsAnswer{{{where(1),
                           not_leader(),
                           {kBig},
                           {1, 2, 3, 4, 5, 6, 7},
                           QueueOffsetsRequest::Action::kRevive,
                           8,
                           {{{9}, {10}}},
                           11,
                           {{{{12}, {13}}, 14, ListedJobs::State::kDying, 15, 16, 17, kBig}},
                           18,
                           19}}},
      QueueHeartbeatAnswer{1, 2, {"t"}, {where(1)}, kBig},
      DescribeQueuesAnswer{{{"q", {"t"}, 1, 2, {{"m", "c", "h", {"t"}, {where(1)}}}, settings()}},
                           kBig},
      BackupAnswer{"s3://b",
                   "a",
                   {{1, 2}},
                   3,
                   4,
                   not_leader(),
                   {"done", {5, 6}, 7, 8, 9, kBig, not_leader(), "o", "w"},
                   "old",
                   "s",
                   {{"n", "p", true}},
                   {{1}, {2}, true}},
      BackupStepAnswer{{{where(1), "d", 4, not_leader()}, sample_recovery_item()}},
      BackupAnswer{.plan =
                       BackupAnswer::Plan{
                           {1, 2}, "a", true, {{"e", "k", "n", "t", {{"o", 3, {4}, {kBig}}}}}}},
      QueueOffsetsAnswer{{{.where = where(1), .former_ids = {"a/1"}, .former_end = {kBig}}}},
      LinkAnswer{{{"n",
                   "s",
                   "copying",
                   {"", 1, 2, 3, 4},
                   {{"t", 5, 6, 7, 8}},
                   9,
                   {"n"},
                   {"p"},
                   {"w"},
                   {1, true, 2, 3, {"d"}}}}},
      LinkStepAnswer{{{where(1), 1, true, 2, 3, 4, 5, 6, true, true, true, "p", 7, 8, "d"}}},
      LinkAnswer{{{.total = {.is_size_partial = true}}}},
      LinkStepAnswer{{{.unstable = 1, .shifted_timestamps = 2, .is_pending = true}}},
      QueueOffsetsAnswer{
          {{.where = where(1), .delivery = "d", .copied_by = kBig, .is_taken_over = true}}},
      QueueOffsetsAnswer{{{.where = where(1),
                           .jobs = {{.offsets = {{1}, {2}}, .priority = 3}},
                           .part = {kBig, 2, 3},
                           .expired_jobs = 4,
                           .expired_below = {5},
                           .found = FoundJob::kRunning,
                           .found_at = {6},
                           .has_distant_job = true}}},
      DescribeQueuesAnswer{{{.name = "q", .topics = {"t"}, .id = "a/1"}}},
      CountRecordsAnswer{{{{}, std::nullopt, Offset{kBig}, 7, 9}, {}}},
      OffsetsForTimesAnswer{{{{}, std::nullopt, Offset{kBig}, 0}, {}}},
      ReadKeysAnswer{
          {{{}, {}, true, {{{3}, 4}}, {5}, {6}, true, {1}, {2}, KeyLoss{{7}, {kBig}, true, true}},
           {}}},
      ProduceAnswer{{{.where = {},
                      .error = {},
                      .base_offset = {},
                      .refusal = KeyRefusal{1, {{2, 0}, {3, -1, {kBig}, true}}, {9}},
                      .term = {4}}}},
      DescribeAccessAnswer{{sample_user()},
                           {{"admin"}},
                           {sample_acl()},
                           {{"", 1, 2, 3}},
                           sample_user().keys},
      BalanceAnswer{"waiting",
                    "why",
                    {{{1}, "east", 2, 3, kBig}},
                    {{"t", 1, {2}, {3}, kBig, true}},
                    {{}},
                    4,
                    5,
                    6},
      FetchAnswer{{{{}, std::nullopt, {}, {}, {}, 0, false, {2}, "host:7400"}}},
      GroupHeartbeatAnswer{1, {}, true},
      EventsAnswer{{2}, kBig, 9, 7, {{-5, "warn", "wiped", "text", {{"was", "x"}}}, {}}},
      status(),
      FoundAnswer{},
      FoundAnswer{FoundingState::kPrepared, address(1), document()},
      DoneAnswer{},
      DoneAnswer{7, {8}},
      ListOffsetsAnswer{
          {{.where = where(0), .error = {}, .start = {5}, .end = {6}, .deleted = {{7, 8, true}}}}}};
  std::vector<Answer> out = {Answer{}};
  for (AnswerBody& body : bodies) out.push_back(answer(std::move(body)));
  Answer failed = answer({});
  failed.error = not_leader();
  out.push_back(failed);
  out.push_back(answer(DoneAnswer{}));
  out.back().reads_packed_frames = true;
  return out;
}

std::vector<PeerMessage> sample_peer_messages() {
  PeerMessage full;
  full.cluster = uuid<ClusterId>(1);
  full.from = {2};
  full.store = uuid<StoreId>(3);
  full.boot_epoch = {4}, full.boot_id = {5}, full.durable_round = {6};
  full.compared = full.outcast = full.released = full.taken = full.full = full.crowded = true;
  full.damaged = {{Uid{8}, Index{1}, Index{2}, Offset{3}}, {Uid{9}, Index{4}, Index{4}, Offset{0}}};
  full.lacking = {{Uid{10}, Index{5}, Index{7}, Offset{0}}};
  full.longest_log = 12;
  full.space = {1,
                2,
                3,
                4,
                5,
                {{BrokerId{6}, Uid{7}, SpaceClaim::Purpose::kRebuild, 8}},
                {{BrokerId{9}, Uid{10}, SpaceClaim::Purpose::kCompaction, 11, true}}};
  full.catalog = {Index{13}, true, Index{14}};
  full.request = "request";
  full.request_for = {3};
  full.to_broker = {4};
  full.disk = DiskReport{1200, true, kBig};
  full.read_backs = ReadBackReport{{Uid{1}}, {{Uid{2}, Index{kBig}, true}}};
  full.clocks.expiry_ms = 11;
  full.lifetimes = LifetimeReport{{1, -1, 3, 4, 5, 6, 7}, 9};
  full.outlived = {uuid<StoreId>(5), uuid<StoreId>(6)};
  full.survivors = {{{uuid<TopicId>(1), 2}, 3, {4}, {5}, {6}}};
  full.commits = CommitList{7, 6, {{Uid{8}, Term{9}, Index{10}}}};
  full.commits_seen = 11;
  full.check = LeaderCheck{12, {{Uid{1}, Uid{2}, Term{kBig}}}};
  full.verdict = LeaderVerdict{BootId{3}, 13, {0, 7}};
  full.links = LinkReport{{BrokerId{1}, BrokerId{3}}, true};
  full.response = "response";
  full.to_store = uuid<StoreId>(7);
  full.to_boot = {8};
  full.sent_at = {10}, full.heard_at = {-11};
  full.leaderships_lost = 9;
  full.founding = FoundingState::kPrepared;
  full.document = document();
  full.registration = RegisterReport{address(4), {10}};
  for (int kind = 0; kind <= 7; ++kind)
    full.raft.push_back(raft(static_cast<RaftMessage::Kind>(kind)));
  full.raft.emplace_back();
  full.leaders = {{uuid<GroupId>(1), {2}, {3}, {4}, {Uid{5}}}, {}};
  full.replicas = {{{1}, uuid<StoreId>(2), 3, true}, {}};
  full.members = {{{uuid<TopicId>(1), 2}, 3, {4}, replicas(30), {5}}, {}};
  full.catalog_fetch = CatalogFetch{{11}};
  full.catalog_entries = CatalogEntries{{12}, {13}, 14};
  full.faulty = std::vector<Uid>{{15}, {16}};
  PeerMessage empty_options;
  empty_options.document = FoundingDocument{};
  empty_options.registration = RegisterReport{};
  empty_options.catalog_fetch = CatalogFetch{};
  empty_options.catalog_entries = CatalogEntries{};
  empty_options.faulty = std::vector<Uid>{};
  return {PeerMessage{}, empty_options, full};
}

std::vector<catalog::Command> sample_commands() {
  catalog::CreateTopic create;
  create.topic = uuid<TopicId>(1);
  create.name = "orders";
  create.settings = settings();
  create.partitions = {{uuid<GroupId>(2), 3, replicas(30), 3}, {}};
  create.created_ms = 4;
  return {
      catalog::Found{},
      catalog::Found{document()},
      catalog::RegisterBroker{},
      catalog::RegisterBroker{address(1), {2}},
      catalog::CreateTopic{},
      create,
      catalog::ReplicaCreated{},
      catalog::ReplicaCreated{{1}, uuid<StoreId>(2), 3},
      catalog::DeleteTopic{},
      catalog::DeleteTopic{uuid<TopicId>(1)},
      catalog::ReplicaDestroyed{},
      catalog::ReplicaDestroyed{{1}, uuid<StoreId>(2)},
      catalog::RestartCreation{},
      catalog::RestartCreation{uuid<TopicId>(1), 2, 3, {uuid<GroupId>(4), 5, replicas(30)}},
      catalog::MoveReplica{},
      catalog::MoveReplica{{uuid<TopicId>(1), 2}, 3, {4}, replicas(30).front()},
      catalog::AlterTopic{},
      catalog::AlterTopic{uuid<TopicId>(1),
                          settings(),
                          {"", "retention.ms"},
                          2,
                          {{uuid<GroupId>(2), 3, replicas(30)}, {}}},
      GroupMembers{},
      GroupMembers{{uuid<TopicId>(1), 2}, 3, {4}, replicas(30), {5}},
      catalog::WantBroker{},
      catalog::WantBroker{{1}, Wanted::kLeaving},
      catalog::ForgetBroker{},
      catalog::ForgetBroker{{1}, uuid<StoreId>(2)},
      catalog::CancelMove{},
      catalog::CancelMove{{uuid<TopicId>(1), 2}, 3, {4}},
      catalog::SetFeatureLevel{},
      catalog::SetFeatureLevel{7},
      catalog::SetLogStart{{{{TopicId{{1}}, 2}, Offset{kBig}}}},
      catalog::RegisterBroker{{}, {3}, {"9.1.0", 5, 4}},
      catalog::Reassign{{{{TopicId{{1}}, 2}, Reassignment::Action::kSetCopies, 5}}, -7},
      catalog::PauseBalancing{true},
      catalog::ChangeDeletion{TopicId{{1}}, catalog::ChangeDeletion::Step::kPurge, Index{kBig}},
      ChangeConfigs{{ConfigEntity::Kind::kUserClient, "app", "alice"}, settings(), {"a"}, true},
      sample_access_change(),
      catalog::MoveReplica{{}, 1, {2}, {}, 99},
      catalog::RegisterBroker{{}, {3}, {"9.1.0", 5, 4, "host:9092", "east"}},
      catalog::WriteOff{},
      catalog::WriteOff{{uuid<TopicId>(1), 2}, 3, replicas(30), ArchiveUse::kRequired},
      sample_restored_state(),
      catalog::SnapshotPart{},
      ChangeLink{"l", "", transition::Begin{sample_link().row, true, true, {"q"}}},
      ChangeLink{"l", "1", transition::SetOptions{sample_link().row}},
      ChangeLink{"l", "1",
                 transition::Take{sample_link().progress.topics, sample_link().progress.groups}},
      ChangeLink{"l", "1", transition::Return{{"t"}, {"g"}}},
      ChangeLink{"l", "1", transition::NoteQueues{{"q"}, {{"q", "1"}}}},
      ChangeLink{"l", "1", transition::NoteFindings{sample_link().progress.findings}},
      ChangeLink{"l", "1", transition::SetCut{}},
      ChangeLink{"l", "1", transition::SetCut{LinkCut{}}},
      ChangeLink{"l", "1",
                 transition::End{sample_link().row, sample_link().progress.ends,
                                 sample_link().progress.groups}},
      ChangeLink{"l", "1", transition::Remove{}},
      ChangeLink{"l", "1", transition::Recover{}},
      ChangeLink{"", "", transition::ChangeClaims{sample_claims(), sample_claims()}},
      catalog::PauseRepairs{true},
      catalog::GrowPartitions{{{{TopicId{{1}}, 2}, 3}}},
      catalog::BarReplica{{uuid<TopicId>(1), 2}, 3, {4}, {kBig}},
      catalog::InviteBroker{{1}, uuid<StoreId>(2)},
      catalog::SetBrokerCount{kBig},
      ReportKeyChecks{{{{TopicId{{1}}, 2}, {kBig}, true}}},
      catalog::ReportLifetimes{{1}, {{1, -1, 3, 4, 5, 6, 7}, 9}},
      catalog::CreateTopic{
          .topic = {}, .name = "t", .settings = {}, .partitions = {}, .wanted_replicas = 3},
      catalog::SnapshotPart{1, 2, {"", std::string("a\0b", 3), "row"}}};
}

std::vector<catalog::Row> sample_catalog_rows() {
  catalog::PartitionRow partition;
  partition.topic = uuid<TopicId>(1);
  partition.number = 2;
  partition.recovery = sample_restored_state().partitions[0].recovery;
  partition.group = uuid<GroupId>(3);
  partition.creation = 4;
  partition.replicas = replicas(30);
  partition.made = {{30}, {kBig}};
  partition.created = true;
  partition.configuration = {kBig};
  partition.comes = replicas(31).front();
  partition.goes = {32};
  partition.cancelled = true;
  partition.copies = 3;
  partition.written_off = {{33}, {kBig}};
  partition.barred = {34};
  catalog::TableHead repairs;
  repairs.lifetimes = Lifetimes{1, -1, 3, 4, 5, 6, 7};
  repairs.are_repairs_paused = true;
  repairs.broker_count = 3;
  repairs.removals = {{{4}, uuid<StoreId>(5), true, false}, {{6}, {}, false, true}};
  return {catalog::TableHead{},
          catalog::TableHead{uuid<ClusterId>(1),
                             uuid<GroupId>(2),
                             3,
                             document(),
                             {4},
                             5,
                             {uuid<StoreId>(6)},
                             {uuid<StoreId>(7)},
                             kBig},
          catalog::BrokerRow{},
          catalog::BrokerRow{address(1), {2}, Wanted::kDraining, 3},
          catalog::BrokerRow{
              address(1), {2}, Wanted::kActive, 3, {}, uuid<StoreId>(4), LifetimeReport{}},
          repairs,
          catalog::TopicRow{},
          catalog::TopicRow{uuid<TopicId>(1), "orders", settings(), 7, -8},
          catalog::TopicRow{{}, "t", {}, 1, 2, {}, 3, 4, sample_restored_state().topics[0].former},
          catalog::PartitionRow{},
          partition,
          sample_user(),
          sample_acl(),
          security::Quota{"alice", 1, std::nullopt, 3},
          catalog::ConfigRow{{ConfigEntity::Kind::kGroup, "readers"}, settings()},
          sample_link(),
          sample_claims(),
          catalog::TombstoneRow{},
          catalog::TombstoneRow{uuid<TopicId>(1), replicas(30).front()}};
}

std::vector<FoundingDocument> sample_documents() { return {FoundingDocument{}, document()}; }

std::vector<Configuration> sample_configurations() {
  return {Configuration{}, {replicas(1), replicas(5), replicas(9)}};
}

std::vector<std::vector<RememberedStore>> sample_remembered_stores() {
  return {{}, {{uuid<StoreId>(1), {2}, {3}, {4}}, {}}};
}

}  // namespace strandlog::wire
