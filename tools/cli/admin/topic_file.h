// The YAML file of `topic export` and `topic apply`.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"

namespace strandlog::tools {

constexpr size_t kMaxTopicFileMebibytes = 16;

struct FileTopic {
  struct Value {
    std::string text;
    size_t line = 0;
  };
  std::string name;
  size_t line = 0;
  std::optional<uint32_t> partitions = {}, replicas = {};
  std::map<std::string, Value> settings = {};
};

/// Every scalar is text, so `no` and `007` are names like any other. It does not judge names and
/// settings: the brokers do. kInvalidArgument, with a text that begins with "line N: ".
Result<std::vector<FileTopic>> parse_topic_file(const std::string& text);

/// It quotes what other programs would read as a number or a boolean.
std::string topic_file_text(const std::vector<FileTopic>& topics);

}  // namespace strandlog::tools
