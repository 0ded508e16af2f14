#include "tools/cli/link/link_report.h"

#include "base/printable.h"
#include "base/quantity_text.h"
#include "base/shared_json.h"

namespace strandlog::tools {
namespace {

Json link_json(const client::LinkDescription& link) {
  Json shown;
  add_link_identity(shown, link);
  add_link_progress(shown, link.total, link.total.lag);
  shown.update({{"groups", link.groups}, {"topics", Json::array()}});
  shown["progress_age_ms"] = link.progress_age_ms ? Json(*link.progress_age_ms) : Json();
  add_link_findings(shown, link);
  for (const auto& topic : link.topics)
    add_link_progress(shown["topics"].emplace_back(Json{{"topic", topic.name}}), topic, topic.lag);
  return shown;
}

std::string behind_text(const client::LinkDescription::Topic& topic) {
  return topic.lag_ms == 0 ? "-" : fixed(static_cast<double>(topic.lag_ms) / 1000, 1) + " s";
}

std::string size_text(const client::LinkDescription::Topic& topic) {
  if (!topic.is_size_partial) return human_bytes(topic.bytes);
  return topic.bytes == 0 ? "unknown" : "at least " + human_bytes(topic.bytes);
}

std::string labelled_lines(const std::string& label, const std::vector<std::string>& lines) {
  std::string text;
  for (const std::string& line : lines) text += label + ": " + printable(line) + "\n";
  return text;
}

}  // namespace

const char* const kLinkJson =
    R"({"link","source","state","partitions","lag","lag_ms","bytes","groups","topics":[{"topic","partitions","lag","lag_ms","bytes"}],"progress_age_ms","notes","problems","waits"})";

std::string lag_text(const client::LinkDescription::Topic& topic) {
  return topic.lag ? counted(*topic.lag, "offset") : "unknown";
}

Report link_report(const client::LinkDescription& link) {
  Report report{link_json(link),
                "link " + link.name + " from source " + link.source + ": " + link.state + "\n"};
  Table table({"TOPIC", "PARTITIONS", "SIZE", "TO COPY", "BEHIND"});
  for (const auto& topic : link.topics) {
    table.add({topic.name, std::to_string(topic.partitions), size_text(topic), lag_text(topic),
               behind_text(topic)});
    report.names.push_back(topic.name);
  }
  if (!link.topics.empty())
    report.table += table.text() + counted(link.topics.size(), "topic") + " with " +
                    (link.total.is_size_partial ? "at least " : "") +
                    human_bytes(link.total.bytes) + ", and the offsets of " +
                    counted(link.groups, "group") + "\n";
  if (link.state == "copying" && link.groups > 0 && link.progress_age_ms)
    report.table += "the copied offsets and jobs are " +
                    fixed(static_cast<double>(*link.progress_age_ms) / 1000, 1) + " s old\n";
  std::vector<std::string> waits = link.waits;
  for (const std::string& problem : link.problems) std::erase(waits, problem);
  report.table += labelled_lines("note", link.notes) + labelled_lines("problem", link.problems) +
                  labelled_lines("not ready", waits);
  return report;
}

Report links_report(const std::vector<client::LinkDescription>& links) {
  Report report{.document = Json::array()};
  Table table({"LINK", "SOURCE", "STATE", "PARTITIONS", "TO COPY", "BEHIND"});
  for (const client::LinkDescription& link : links) {
    report.document.push_back(link_json(link));
    report.names.push_back(link.name);
    table.add({link.name, link.source, link.state, std::to_string(link.total.partitions),
               lag_text(link.total), behind_text(link.total)});
    report.table += labelled_lines("problem of " + link.name, link.problems);
  }
  report.table.insert(0, table.text());
  return report;
}

}  // namespace strandlog::tools
