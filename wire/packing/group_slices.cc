#include "wire/packing/group_slices.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace strandlog::wire {
namespace {

constexpr size_t kSliceBytes = 1u << 20;

size_t bytes_in_slice(const std::string& topic) { return topic.size() + 32; }
size_t bytes_in_slice(const ClassicMember& member) {
  return member.metadata.size() + member.assignment.size() + 1024;
}

/// `list_of` returns a reference to the long list of a Command.
template <class Command, class ListOf>
std::vector<groups::Command> slice_list(Command rest, const ListOf& list_of) {
  auto items = std::exchange(list_of(rest), {});
  std::vector<groups::Command> slices;
  Command slice = rest;
  size_t bytes = 0;
  for (auto& item : items) {
    if (bytes > 0 && bytes + bytes_in_slice(item) > kSliceBytes) {
      slices.emplace_back(std::exchange(slice, rest));
      bytes = 0;
    }
    bytes += bytes_in_slice(item);
    list_of(slice).push_back(std::move(item));
  }
  slices.emplace_back(std::move(slice));
  return slices;
}

auto& topics_in(groups::Join& join) { return join.member.topics; }
auto& members_in(groups::SetGeneration& set) { return set.generation.members; }

template <class Command, class ListOf>
bool append_list(groups::Command& whole, groups::Command& slice, const ListOf& list_of) {
  auto* to = std::get_if<Command>(&whole);
  auto* from = std::get_if<Command>(&slice);
  if (to == nullptr || from == nullptr) return false;
  std::ranges::move(list_of(*from), std::back_inserter(list_of(*to)));
  return true;
}

}  // namespace

std::vector<groups::Command> slices_of(const groups::Command& command) {
  if (const auto* join = std::get_if<groups::Join>(&command)) return slice_list(*join, topics_in);
  if (const auto* set = std::get_if<groups::SetGeneration>(&command))
    return slice_list(*set, members_in);
  return {};
}

bool append_slice(groups::Command& whole, groups::Command slice) {
  return append_list<groups::Join>(whole, slice, topics_in) ||
         append_list<groups::SetGeneration>(whole, slice, members_in);
}

}  // namespace strandlog::wire
