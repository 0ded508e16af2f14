#include "tools/cli/admin/settings_text.h"

#include "base/decimal.h"
#include "base/option_types.h"
#include "tools/cli/frame/ask.h"

namespace strandlog::tools {
namespace {

std::string readable_value(const client::TopicSetting& setting) {
  if (setting.value.empty()) return "none";
  const bool is_unlimited = setting.value == std::to_string(INT64_MAX) ||
                            (setting.value == "-1" && setting.name.starts_with("retention."));
  return is_unlimited ? "unlimited" : value_with_unit(setting.name, setting.value);
}

}  // namespace

std::string value_with_unit(const std::string& name, const std::string& value) {
  const int64_t number = parse_decimal<int64_t>(value).value_or(0);
  if (number <= 0 || number == INT64_MAX || !(name.ends_with(".ms") || name.ends_with(".bytes")))
    return value;
  const std::string text =
      option_text(name.ends_with(".ms") ? OptionType::kDuration : OptionType::kBytes, number);
  return stored_value(name, text) == std::to_string(number) ? text : value;
}

std::string missing_unit_warning(const std::string& name, const std::string& value) {
  constexpr int64_t kHourMs = 3'600'000, kMebibyte = 1 << 20;
  const int64_t number = parse_decimal<int64_t>(value).value_or(-1);
  const std::string key = name.starts_with("log.") ? name.substr(4) : name;
  const bool is_time = key == "retention.ms";
  if (number <= 0 || number >= (is_time ? kHourMs : key == "retention.bytes" ? kMebibyte : 0))
    return "";
  return name + "=" + value + " has no unit, so it means " + value +
         (is_time ? " milliseconds; the units are ms, s, m, h and d"
                  : " bytes; the units include MiB and GiB");
}

Result<SettingMap> settings_of(const std::vector<std::string>& texts, const std::string& what) {
  SettingMap settings;
  for (const auto& text : texts) {
    const auto equals = text.find('=');
    if (equals == std::string::npos || equals == 0)
      return Error{Code::kInvalidArgument, std::string(what).append(" is \"").append(text).append(
                                               "\", expected KEY=VALUE")};
    const std::string key = lowercase(trimmed(std::string_view(text).substr(0, equals)));
    const std::string value(trimmed(std::string_view(text).substr(equals + 1)));
    TRY(check_retention_unit(key, value));
    if (const std::string warning = missing_unit_warning(key, value); !warning.empty())
      print_warning(warning);
    settings[key] = stored_value(key, value);
  }
  return settings;
}

Json settings_json(const std::vector<client::TopicSetting>& settings) {
  Json list = Json::array();
  for (const client::TopicSetting& one : settings)
    list.push_back({{"name", one.name},
                    {"value", one.value},
                    {"origin", one.origin},
                    {"has_effect", one.has_effect}});
  return list;
}

std::string settings_table(const std::vector<client::TopicSetting>& settings) {
  Table table({"SETTING", "VALUE", "ORIGIN"});
  for (const client::TopicSetting& one : settings)
    table.add({one.name, readable_value(one), one.origin + (one.has_effect ? "" : " (no effect)")});
  return table.text();
}

Json plan_json(const client::SettingsPlan& plan) {
  Json changes = Json::array();
  for (const auto& [before, after] : plan.changes)
    changes.push_back({{"name", before.name},
                       {"value", before.value},
                       {"origin", before.origin},
                       {"new_value", after.value},
                       {"new_origin", after.origin}});
  return {{"changes", std::move(changes)},
          {"loss",
           {{"records", plan.loss.records},
            {"bytes", plan.loss.bytes},
            {"unknown_partitions", plan.loss.unknown_partitions},
            {"starts_compaction", plan.loss.starts_compaction},
            {"ends_tiering", plan.loss.ends_tiering},
            {"waits_for_jobs", plan.loss.waits_for_jobs},
            {"may_delete_jobs", plan.loss.may_delete_jobs},
            {"may_hide_topics", plan.loss.may_hide_topics}}}};
}

std::string changes_text(const client::SettingsPlan& plan, const std::string& indent) {
  std::string text;
  for (const auto& [before, after] : plan.changes) {
    text += indent + before.name + ": " + readable_value(before) + " (" + before.origin + ") -> " +
            readable_value(after) + " (" + after.origin + ")\n";
  }
  return text;
}

std::string loss_text(const client::ExpectedLoss& loss, const std::string& indent) {
  std::string text;
  if (loss.records > 0)
    text += indent + "this deletes about " + counted(loss.records, "record") + " (" +
            human_bytes(loss.bytes) + ")\n";
  if (loss.unknown_partitions > 0)
    text += indent + "this may delete records in " + counted(loss.unknown_partitions, "partition") +
            " that could not be looked at\n";
  if (loss.starts_compaction)
    text += indent +
            "compaction deletes replaced records or tombstones that are kept now, and needs a key "
            "in each record\n";
  if (loss.waits_for_jobs)
    text += indent + "retention.ms waits for the unfinished jobs of a queue\n";
  if (loss.may_delete_jobs) text += indent + "this can delete unfinished jobs of a queue\n";
  if (loss.ends_tiering) text += indent + "this deletes the records that are only in the archive\n";
  if (loss.may_hide_topics)
    text += indent + "this may delete records in topics that this user cannot see\n";
  return text;
}

}  // namespace strandlog::tools
