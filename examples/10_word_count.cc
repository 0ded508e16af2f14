// Counts the words of a topic and prints the most frequent ones: 10_word_count HOST:PORT TOPIC [N]
#include <algorithm>
#include <cctype>
#include <cstdio>
#include <cstdlib>
#include <map>
#include <string>
#include <vector>

#include "strandlog/admin.h"
#include "strandlog/client.h"
#include "strandlog/consumer.h"

using namespace strandlog::client;

namespace {

int fail(const Error& error) {
  std::fprintf(stderr, "%s: %s\n", code_name(error.code), error.text.c_str());
  return 1;
}

void count_words(const std::string& text, std::map<std::string, int>& counts) {
  std::string word;
  for (const char c : text + " ") {
    if (std::isalpha(static_cast<unsigned char>(c))) {
      word += static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
    } else if (!word.empty()) {
      ++counts[word];
      word.clear();
    }
  }
}

}  // namespace

int main(int argc, char** argv) {
  if (argc < 3) {
    std::fprintf(stderr, "usage: %s HOST:PORT TOPIC [N]\n", argv[0]);
    return 2;
  }
  ClientConfig config;
  config.servers = {argv[1]};
  Result<Client> client = Client::connect(config);
  if (!client.ok()) return fail(client.error());
  Result<TopicDescription> topic = client->admin().describe_topic(argv[2]);
  if (!topic.ok()) return fail(topic.error());
  Result<Consumer> consumer = client->consumer({});
  if (!consumer.ok()) return fail(consumer.error());
  std::map<TopicPartition, Position> everything;
  for (const PartitionDescription& one : topic->partitions) {
    everything[{topic->name, one.partition}] = Position::start();
  }
  if (auto done = consumer->assign(everything); !done.ok()) return fail(done.error());

  Result<std::map<TopicPartition, Ends>> ends = consumer->log_ends(consumer->assignment());
  if (!ends.ok()) return fail(ends.error());
  const auto is_left = [&](auto& one) { return *consumer->position(one.first) < one.second.end; };
  std::map<std::string, int> counts;
  while (std::any_of(ends->begin(), ends->end(), is_left)) {
    Result<Polled> polled = consumer->poll(5000);
    if (!polled.ok()) return fail(polled.error());
    for (const ConsumerEvent& event : polled->events) {
      fail(event.error);
      const bool is_final = event.error.retry == Retry::kNever;
      if (event.kind == ConsumerEvent::Kind::kError && is_final) return 1;
    }
    for (const ConsumedRecord& record : polled->records) {
      count_words(record.value.value_or(""), counts);
    }
  }
  std::vector<std::pair<int, std::string>> most;
  for (const auto& [word, count] : counts) most.emplace_back(-count, word);
  std::sort(most.begin(), most.end());
  most.resize(std::min<size_t>(most.size(), argc > 3 ? std::strtoul(argv[3], nullptr, 10) : 10));
  for (const auto& [count, word] : most) std::printf("%7d %s\n", -count, word.c_str());
  return 0;
}
