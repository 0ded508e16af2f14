#include "wire/link/codec.h"

namespace strandlog::wire {

void put(const LinkRequest& value, schema::LinkRequest::Builder builder) {
  builder.setAction(static_cast<uint8_t>(value.action));
  builder.setName(text_ptr(value.name));
  builder.setDryRun(value.dry_run);
  builder.setSource(text_ptr(value.source));
  put(value.topics, builder.initTopics(count_of(value.topics)));
  put(value.excluded, builder.initExcluded(count_of(value.excluded)));
  builder.setCopiesAcls(value.copies_acls);
  builder.setReplication(value.replication);
  builder.setVerification(value.verification);
  builder.setQuietMs(value.quiet_ms);
  builder.setIgnoresGroups(value.ignores_groups);
}

LinkRequest get(schema::LinkRequest::Reader reader, Reading& reading) {
  return {reading.choice(reader.getAction(), LinkRequest::Action::kDescribe,
                         LinkRequest::Action::kDelete, "link action"),
          reading.text(reader.getName()),
          reader.getDryRun(),
          reading.text(reader.getSource()),
          reading.all(reader.getTopics()),
          reading.all(reader.getExcluded()),
          reader.getCopiesAcls(),
          reader.getReplication(),
          reader.getVerification(),
          reader.getQuietMs(),
          reader.getIgnoresGroups()};
}

static void put(const LinkedTopic& value, schema::LinkedTopic::Builder builder) {
  builder.setName(text_ptr(value.name));
  builder.setPartitions(value.partitions);
  builder.setLag(value.lag);
  builder.setLagMs(value.lag_ms);
  builder.setBytes(value.bytes);
}

static LinkedTopic get(schema::LinkedTopic::Reader reader, Reading& reading) {
  return {reading.text(reader.getName()), reader.getPartitions(), reader.getLag(),
          reader.getLagMs(), reader.getBytes()};
}

static void put(const LinkVerification& value, schema::LinkVerification::Builder builder) {
  builder.setId(value.id);
  builder.setIsComplete(value.is_complete);
  builder.setPartitions(value.partitions);
  builder.setRecords(value.records);
  put(value.differences, builder.initDifferences(count_of(value.differences)));
}

static LinkVerification get(schema::LinkVerification::Reader reader, Reading& reading) {
  return {reader.getId(), reader.getIsComplete(), reader.getPartitions(), reader.getRecords(),
          reading.all(reader.getDifferences())};
}

static void put(const LinkStatus& value, schema::LinkStatus::Builder builder) {
  builder.setName(text_ptr(value.name));
  builder.setSource(text_ptr(value.source));
  builder.setState(text_ptr(value.state));
  put(value.total, builder.initTotal());
  put_all(value.topics, builder.initTopics(count_of(value.topics)));
  builder.setGroups(value.groups);
  put(value.notes, builder.initNotes(count_of(value.notes)));
  put(value.problems, builder.initProblems(count_of(value.problems)));
  put(value.waits, builder.initWaits(count_of(value.waits)));
  put(value.verification, builder.initVerification());
}

static LinkStatus get(schema::LinkStatus::Reader reader, Reading& reading) {
  return {reading.text(reader.getName()),  reading.text(reader.getSource()),
          reading.text(reader.getState()), get(reader.getTotal(), reading),
          reading.all(reader.getTopics()), reader.getGroups(),
          reading.all(reader.getNotes()),  reading.all(reader.getProblems()),
          reading.all(reader.getWaits()),  get(reader.getVerification(), reading)};
}

void put(const LinkAnswer& value, schema::LinkAnswer::Builder builder) {
  put_all(value.links, builder.initLinks(count_of(value.links)));
}

LinkAnswer get(schema::LinkAnswer::Reader reader, Reading& reading) {
  return {reading.all(reader.getLinks())};
}

void put(const LinkStepRequest& value, schema::LinkStepRequest::Builder builder) {
  builder.setStep(static_cast<uint8_t>(value.step));
  builder.setCatalogIndex(value.catalog_index);
  put_all(value.partitions, builder.initPartitions(count_of(value.partitions)));
  builder.setVerification(value.verification);
  builder.setSource(text_ptr(value.source));
  builder.setCluster(text_ptr(value.cluster));
}

LinkStepRequest get(schema::LinkStepRequest::Reader reader, Reading& reading) {
  return {reading.choice(reader.getStep(), LinkStepRequest::Step::kReport,
                         LinkStepRequest::Step::kCompareEnds, "link step"),
          reader.getCatalogIndex(),
          reading.all(reader.getPartitions()),
          reader.getVerification(),
          reading.text(reader.getSource()),
          reading.text(reader.getCluster())};
}

static void put(const CopyReport& value, schema::CopyReport::Builder builder) {
  put(value.where, builder.initWhere());
  builder.setEnd(value.end);
  builder.setIsSettled(value.is_settled);
  builder.setBytes(value.bytes);
  builder.setExpiring(value.expiring);
  builder.setSourceEnd(value.source_end);
  builder.setLagMs(value.lag_ms);
  builder.setCompleteMs(value.complete_ms);
  builder.setIsChecked(value.is_checked);
  builder.setHasDiverged(value.has_diverged);
  builder.setNeedsVerification(value.needs_verification);
  builder.setProblem(text_ptr(value.problem));
  builder.setVerifiedEnd(value.verified_end);
  builder.setVerifiedRecords(value.verified_records);
  builder.setDifference(text_ptr(value.difference));
}

static CopyReport get(schema::CopyReport::Reader reader, Reading& reading) {
  return {get(reader.getWhere(), reading),
          reader.getEnd(),
          reader.getIsSettled(),
          reader.getBytes(),
          reader.getExpiring(),
          reader.getSourceEnd(),
          reader.getLagMs(),
          reader.getCompleteMs(),
          reader.getIsChecked(),
          reader.getHasDiverged(),
          reader.getNeedsVerification(),
          reading.text(reader.getProblem()),
          reader.getVerifiedEnd(),
          reader.getVerifiedRecords(),
          reading.text(reader.getDifference())};
}

void put(const LinkStepAnswer& value, schema::LinkStepAnswer::Builder builder) {
  put_all(value.reports, builder.initReports(count_of(value.reports)));
}

LinkStepAnswer get(schema::LinkStepAnswer::Reader reader, Reading& reading) {
  return {reading.all(reader.getReports())};
}

}  // namespace strandlog::wire
