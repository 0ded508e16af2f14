#include "wire/backup/codec.h"

namespace strandlog::wire {

template <class Reader>
static std::optional<WireError> get_backup_error(Reader reader, Reading& reading) {
  return reader.hasError() ? std::optional(get(reader.getError(), reading)) : std::nullopt;
}

void put(const BackupRequest& value, schema::BackupRequest::Builder builder) {
  builder.setAction(static_cast<uint8_t>(value.action));
  builder.setNumber(value.number);
  builder.setUrl(text_ptr(value.url));
  builder.setArchive(text_ptr(value.archive));
  builder.setAtMs(value.at_ms);
  builder.setTopic(text_ptr(value.topic));
  builder.setNewName(text_ptr(value.new_name));
  builder.setDryRun(value.dry_run);
  builder.setSkipsJump(value.skips_jump);
  builder.setRestoresOffsets(value.restores_offsets);
}

BackupRequest get(schema::BackupRequest::Reader reader, Reading& reading) {
  using Action = BackupRequest::Action;
  return {reading.choice(reader.getAction(), Action::kDescribe, Action::kDisown, "backup action"),
          reader.getNumber(),
          reading.text(reader.getUrl()),
          reading.text(reader.getArchive()),
          reader.getAtMs(),
          reading.text(reader.getTopic()),
          reading.text(reader.getNewName()),
          reader.getDryRun(),
          reader.getSkipsJump(),
          reader.getRestoresOffsets()};
}

static void put(const BackupAnswer::Point& value, schema::BackupPoint::Builder builder) {
  builder.setNumber(value.number);
  builder.setTimeMs(value.time_ms);
}

static BackupAnswer::Point get(schema::BackupPoint::Reader reader, Reading&) {
  return {reader.getNumber(), reader.getTimeMs()};
}

static void put(const BackupAnswer::Restore& value, schema::RestoreProgress::Builder builder) {
  builder.setState(text_ptr(value.state));
  put(value.point, builder.initPoint());
  builder.setPartitions(value.partitions);
  builder.setPartitionsDone(value.partitions_done);
  builder.setBytes(value.bytes);
  builder.setBytesDone(value.bytes_done);
  if (value.error) put(*value.error, builder.initError());
  builder.setOmitted(text_ptr(value.omitted));
  builder.setWarnings(text_ptr(value.warnings));
}

static BackupAnswer::Restore get(schema::RestoreProgress::Reader reader, Reading& reading) {
  return {reading.text(reader.getState()),
          get(reader.getPoint(), reading),
          reader.getPartitions(),
          reader.getPartitionsDone(),
          reader.getBytes(),
          reader.getBytesDone(),
          get_backup_error(reader, reading),
          reading.text(reader.getOmitted()),
          reading.text(reader.getWarnings())};
}

static void put(const BackupAnswer::Check& value, schema::ArchiveCheck::Builder builder) {
  builder.setName(text_ptr(value.name));
  builder.setProblem(text_ptr(value.problem));
  builder.setRequired(value.is_required);
}

static BackupAnswer::Check get(schema::ArchiveCheck::Reader reader, Reading& reading) {
  return {reading.text(reader.getName()), reading.text(reader.getProblem()), reader.getRequired()};
}

static void put(const BackupAnswer::Recovery& value, schema::ArchiveRecovery::Builder builder) {
  builder.setEnd(value.end.value);
  builder.setRecoveredEnd(value.recovered_end.value);
  builder.setRunning(value.is_running);
}

static BackupAnswer::Recovery get(schema::ArchiveRecovery::Reader reader, Reading&) {
  return {{reader.getEnd()}, {reader.getRecoveredEnd()}, reader.getRunning()};
}

void put(const BackupAnswer& value, schema::BackupAnswer::Builder builder) {
  builder.setUrl(text_ptr(value.url));
  builder.setArchive(text_ptr(value.archive));
  put_all(value.points, builder.initPoints(count_of(value.points)));
  builder.setWanted(value.wanted);
  builder.setPartitionsToUpload(value.partitions_to_upload);
  if (value.error) put(*value.error, builder.initError());
  put(value.restore, builder.initRestore());
  builder.setOld(text_ptr(value.old));
  builder.setSources(text_ptr(value.sources));
  put_all(value.checks, builder.initChecks(count_of(value.checks)));
  put(value.recovery, builder.initRecovery());
}

BackupAnswer get(schema::BackupAnswer::Reader reader, Reading& reading) {
  return {reading.text(reader.getUrl()),     reading.text(reader.getArchive()),
          reading.all(reader.getPoints()),   reader.getWanted(),
          reader.getPartitionsToUpload(),    get_backup_error(reader, reading),
          get(reader.getRestore(), reading), reading.text(reader.getOld()),
          reading.text(reader.getSources()), reading.all(reader.getChecks()),
          get(reader.getRecovery(), reading)};
}

static void put(const BackupItem& value, schema::BackupItem::Builder builder) {
  put(value.where, builder.initWhere());
  builder.setData(data_ptr(value.data));
  builder.setNumber(value.number);
  if (value.error) put(*value.error, builder.initError());
}

static BackupItem get(schema::BackupItem::Reader reader, Reading& reading) {
  return {get(reader.getWhere(), reading), Reading::data(reader.getData()), reader.getNumber(),
          get_backup_error(reader, reading)};
}

void put(const BackupStepRequest& value, schema::BackupStepRequest::Builder builder) {
  builder.setStep(static_cast<uint8_t>(value.step));
  builder.setAttempt(value.attempt);
  builder.setUrl(text_ptr(value.url));
  builder.setCatalogIndex(value.catalog_index);
  put_all(value.items, builder.initItems(count_of(value.items)));
}

BackupStepRequest get(schema::BackupStepRequest::Reader reader, Reading& reading) {
  return {reading.choice(reader.getStep(), BackupStepRequest::Step::kHold,
                         BackupStepRequest::Step::kLocate, "backup step"),
          reader.getAttempt(), reading.text(reader.getUrl()), reader.getCatalogIndex(),
          reading.all(reader.getItems())};
}

void put(const BackupStepAnswer& value, schema::BackupStepAnswer::Builder builder) {
  put_all(value.items, builder.initItems(count_of(value.items)));
}

BackupStepAnswer get(schema::BackupStepAnswer::Reader reader, Reading& reading) {
  return {reading.all(reader.getItems())};
}

}  // namespace strandlog::wire
