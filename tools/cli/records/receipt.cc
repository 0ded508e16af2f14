#include "tools/cli/records/receipt.h"

#include <array>
#include <cerrno>
#include <cstring>
#include <fstream>

#include "tools/cli/frame/ask.h"

namespace strandlog::tools {

Json receipt_json(const client::ReplaySpec& spec, const client::ReplayPlan& plan,
                  const client::ReplayReceipt& receipt, bool is_whole) {
  constexpr std::array kCauses = {"deleted", "lost", "corrupt", "open_transaction",
                                  "later_timestamp"};
  const auto text_or_null = [](const std::string& text) {
    return text.empty() ? Json() : Json(text);
  };
  Json gaps = Json::array(), ranges = Json::array();
  for (const client::ReplayGap& gap : receipt.gaps)
    gaps.push_back({{"partition", gap.where.partition},
                    {"from", gap.from},
                    {"to", gap.to},
                    {"cause", kCauses.at(static_cast<size_t>(gap.cause))},
                    {"text", with_flags(gap.text)}});
  for (const client::ReplayRange& range : plan.ranges)
    ranges.push_back({{"partition", range.where.partition},
                      {"from", range.from},
                      {"to", range.to},
                      {"resumed", range.is_resumed},
                      {"skips_deleted", range.skips_deleted}});
  return {{"topic", spec.topic},
          {"into", text_or_null(spec.into)},
          {"name", text_or_null(spec.name)},
          {"delivery", plan.is_exactly_once ? "exactly once" : "at least once"},
          {"read", receipt.read},
          {"matched", receipt.matched},
          {"written", receipt.written},
          {"duplicates", receipt.duplicates},
          {"complete", receipt.is_complete && is_whole},
          {"gaps", std::move(gaps)},
          {"ranges", std::move(ranges)}};
}

std::string plan_table(const client::ReplayPlan& plan) {
  Table table({"PARTITION", "FROM", "TO", "START"});
  for (const client::ReplayRange& range : plan.ranges) {
    const char* fresh = range.skips_deleted ? "first kept record" : "--from";
    table.add({name_of(range.where), std::to_string(range.from), std::to_string(range.to),
               range.is_resumed ? "saved position" : fresh});
  }
  return table.text();
}

Result<void> write_receipt(const std::string& path, const Json& receipt) {
  std::ofstream file(path, std::ios::binary | std::ios::trunc);
  file << json_line(receipt);
  file.close();
  if (file) return {};
  return Error{Code::kIo,
               "cannot write the receipt \"" + printable(path) + "\": " + std::strerror(errno)};
}

}  // namespace strandlog::tools
