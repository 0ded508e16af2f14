// The YAML file of `topic apply`: an error has a line, and what is accepted survives an export.
#include "tools/cli/admin/topic_file.h"

#include <algorithm>

#include "base/printable.h"
#include "tests/fuzz/entries.h"

namespace strandlog::fuzz {

void feed_topic_file(ByteView input) {
  const auto topics = tools::parse_topic_file(std::string(text_of(input)));
  if (!topics.ok()) {
    CHECK(topics.error().text.starts_with("line "));
    CHECK(printable(topics.error().text) == topics.error().text);
    return;
  }
  // An export has only names that brokers have accepted.
  std::vector<tools::FileTopic> valid = *topics;
  std::erase_if(valid, [](const tools::FileTopic& topic) {
    return topic.name.find_first_not_of("abcdefghijklmnopqrstuvwxyzNULY0123456789._-") !=
           std::string::npos;
  });
  for (tools::FileTopic& topic : valid) topic.settings.clear();
  const auto again = tools::parse_topic_file(tools::topic_file_text(valid));
  CHECK(again.ok());
  CHECK(std::ranges::equal(*again, valid, [](const auto& a, const auto& b) {
    return a.name == b.name && a.partitions == b.partitions && a.replicas == b.replicas;
  }));
}

}  // namespace strandlog::fuzz
