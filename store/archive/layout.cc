#include "store/archive/layout.h"

#include <algorithm>
#include <array>

#include "base/crc32c.h"
#include "base/decimal.h"
#include "base/mutant.h"

namespace strandlog::store {
namespace {

constexpr size_t kSortableDigits = 20;
constexpr size_t kArchiveIdBytes = 32;
constexpr std::string_view kLostSuffix = "-lost";

std::string_view last_part_of(std::string_view url) { return url.substr(url.rfind('/') + 1); }

/// Anything else gives 0, so the caller compares the name with the one that these numbers make.
template <size_t kCount>
std::array<uint64_t, kCount> numbers_in(std::string_view name) {
  std::array<uint64_t, kCount> numbers{};
  for (uint64_t& number : numbers) {
    const std::string_view digits = name.substr(0, name.find('-'));
    number = parse_decimal<uint64_t>(digits).value_or(0);
    name.remove_prefix(std::min(name.size(), digits.size() + 1));
  }
  return numbers;
}

std::string name_prefix(LogLink last) {
  return sortable(last.index.value) + "-" + std::to_string(last.chain) + "-";
}

}  // namespace

std::string sortable(uint64_t number) {
  const std::string digits = std::to_string(number);
  return std::string(kSortableDigits - digits.size(), '0') + digits;
}

std::string log_folder(uint64_t creation, const GroupId& group) {
  return std::to_string(creation) + "-" + group.text() + "/";
}

std::string PointName::url() const {
  return archive.points() + sortable(number) + "-" + std::to_string(time_ms) + "-" +
         std::to_string(retention_ms);
}

std::optional<PointName> PointName::parse(const std::string& url) {
  constexpr std::string_view kFolder = "/points/";
  const size_t at = url.rfind(kFolder);
  if (at == std::string::npos) return std::nullopt;
  const auto [number, time_ms, retention_ms] = numbers_in<3>(last_part_of(url));
  const PointName name{{url.substr(0, at), url.substr(at + kFolder.size(), kArchiveIdBytes)},
                       number,
                       static_cast<int64_t>(time_ms),
                       static_cast<int64_t>(retention_ms)};
  return name.url() == url ? std::optional(name) : std::nullopt;
}

std::vector<PointName> parse_point_names(const std::vector<std::string>& urls) {
  std::vector<PointName> names;
  for (const std::string& url : urls) {
    if (auto name = PointName::parse(url)) names.push_back(std::move(*name));
  }
  return names;
}

Result<PointName> choose_point(const std::vector<PointName>& points, int64_t at_ms) {
  if (points.empty()) return Error{Code::kNotFound, "the archive has no restore point"};
  if (points.front().archive != points.back().archive) {
    return Error{
        Code::kConflict,
        "several clusters have written to this URL: see `strandlog backup archives --url`, "
        "and choose one with --archive"};
  }
  for (size_t i = points.size(); i > 0; --i) {
    if (points[i - 1].time_ms <= at_ms) return points[i - 1];
  }
  return Error{Code::kNotFound,
               "no restore point is that old: see `strandlog backup list`; that of an earlier "
               "cluster needs --archive"};
}

Result<std::string> points_url(const std::string& root, const std::string& id) {
  ASSIGN(const std::string normal, normalize_archive_url(root));
  if (id.empty()) return normal + "/points/";
  if (id.size() != kArchiveIdBytes || id.find_first_not_of("0123456789abcdef") != std::string::npos)
    return Error{Code::kInvalidArgument, "an archive's ID has 32 hexadecimal digits"};
  return Archive{normal, id}.points();
}

std::string PackName::name() const { return sortable(claim) + "-" + std::to_string(random); }

std::optional<PackName> PackName::parse(std::string_view url) {
  const auto [claim, random] = numbers_in<2>(last_part_of(url));
  const PackName pack{claim, random};
  return url.ends_with("/packs/" + pack.name()) ? std::optional(pack) : std::nullopt;
}

std::string LogObject::name() const {
  return name_prefix(last) + std::to_string(previous.index.value) + "-" +
         std::to_string(previous.chain) + "-" + std::to_string(end.value) +
         std::string(is_lost ? kLostSuffix : "");
}

std::optional<LogObject> LogObject::parse(std::string_view url) {
  const std::string_view name = last_part_of(url);
  const auto [last, chain, previous, previous_chain, end] = numbers_in<5>(name);
  const LogObject object{
      {{previous}, previous_chain}, {{last}, chain}, {end}, name.ends_with(kLostSuffix)};
  return previous < last && object.name() == name ? std::optional(object) : std::nullopt;
}

Result<void> LogObject::check(ByteView content, const GroupId& group) const {
  LogLink at = previous;
  const auto corrupt = [&] {
    return Error{Code::kCorruption,
                 "the object is corrupt at entry " + std::to_string(at.index.value + 1)};
  };
  while (content.size() >= kEntryHeaderBytes) {
    const auto header = decode_entry_header(content, group);
    content = content.subspan(kEntryHeaderBytes);
    if (!header.ok() || header->body_bytes > content.size() ||
        header->chain != chain_after(at.chain, *header))
      return corrupt();
    const bool checks_body =
        !(is_lost && may_lose_body(header->kind)) && !is_mutant(Mutant::kRestoreTrustsDownloads);
    if (checks_body && crc32c(content.first(header->body_bytes)) != header->body_crc)
      return corrupt();
    TRY(check_kind_is_known(*header));
    content = content.subspan(header->body_bytes);
    at = {header->index, header->chain};
  }
  if (!content.empty() || at != last) return corrupt();
  return {};
}

ObjectRequest LogObject::download(const std::string& folder, const GroupId& group) const {
  const std::string logs = folder.substr(0, folder.rfind('/', folder.size() - 2) + 1);
  return {
      .kind = ObjectRequest::Kind::kGet,
      .url = slice.size == 0 ? folder + name() : logs + "packs/" + pack.name(),
      .check = [object = *this, group](ByteView content) { return object.check(content, group); },
      .range = slice};
}

std::vector<EntryView> entries_in(ByteView content, const GroupId& group) {
  std::vector<EntryView> entries;
  while (!content.empty()) {
    const EntryHeader header = decode_entry_header(content, group).value();
    const ByteView whole = content.first(kEntryHeaderBytes + header.body_bytes);
    entries.push_back({header, whole.subspan(kEntryHeaderBytes), whole});
    content = content.subspan(whole.size());
  }
  return entries;
}

void ArchivedLog::add(std::string_view url) {
  if (const auto object = LogObject::parse(url)) add(*object);
}

void ArchivedLog::add(const LogObject& object) {
  if (object.last.index <= start_) return;
  const bool is_connected = object.previous.index <= start_ || connected_.contains(object.previous);
  (is_connected ? connected_ : detached_).try_emplace(object.last, object);
}

Result<std::vector<LogObject>> ArchivedLog::path_to(LogLink head, const std::string& folder) const {
  std::vector<LogObject> path;
  for (; head.index > start_; head = path.back().previous) {
    const auto& objects = connected_.contains(head) ? connected_ : detached_;
    const auto found = objects.find(head);
    if (found == objects.end())
      return Error{Code::kCorruption, folder + name_prefix(head) + "*: the object is missing"};
    path.push_back(found->second);
  }
  std::ranges::reverse(path);
  return path;
}

std::optional<Index> ArchivedLog::end_of_gap(Index after) const {
  std::optional<Index> lowest;
  for (const auto& [last, object] : detached_) {
    const Index begin = object.previous.index;
    if (begin > after && (!lowest || begin < *lowest)) lowest = begin;
  }
  return lowest;
}

}  // namespace strandlog::store
