// Reading two copies, writing them one after the other; see labels.h.
#include "store/directory/labels.h"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <string_view>
#include <utility>

#include "base/version.h"
#include "store/directory/small_files.h"
#include "store/format/journal_format.h"

namespace strandlog::store {
namespace {

constexpr std::string_view kFormatTitle = "strandlog data directory\n";
constexpr const char* kFirst = "identity";
constexpr const char* kSecond = "identity.copy";

std::string format_text(uint32_t version) {
  return std::string(kFormatTitle) + "version " + std::to_string(version) + "\n";
}

std::optional<uint32_t> supported_version_in(const std::string& text) {
  for (uint32_t version = kFirstFeatureLevel; version <= kSupportedFeatureLevel; ++version) {
    if (text == format_text(version)) return version;
  }
  return std::nullopt;
}

Result<void> check_format(const std::string& path, const std::string& text) {
  if (supported_version_in(text)) return {};
  std::string where = path + "/FORMAT";
  if (text.substr(0, kFormatTitle.size()) != kFormatTitle) {
    bool ours = text.empty() || text.substr(0, 9) == "strandlog";
    return ours ? Error{Code::kCorruption, where + " is corrupt: its first line should be \"" +
                                               "strandlog data directory\""}
                : Error{Code::kWrongIdentity,
                        where + " belongs to another program: choose another directory"};
  }
  std::string version = text.substr(kFormatTitle.size());
  if (version.substr(0, 8) == "version " && version.size() > 9 && version.back() == '\n' &&
      version.find_first_not_of("0123456789", 8) == version.size() - 1) {
    version = version.substr(8, version.size() - 9);
    return Error{Code::kUnsupported,
                 where + " has version " + version + "; this program reads versions up to " +
                     std::to_string(kSupportedFeatureLevel) + ": use a newer version of Strandlog"};
  }
  return Error{Code::kCorruption, where + " is corrupt: its second line should be \"version N\""};
}

Result<Identity> read_one(const std::string& path, const char* name) {
  ASSIGN(std::optional<std::string> text, read_small(path + "/" + name));
  if (!text) {
    return Error{Code::kCorruption,
                 path +
                     " has a FORMAT but no identity file: restore the file, or move the "
                     "directory away and start with an empty one"};
  }
  TRY(check_owner(path + "/" + name, false));
  Result<Identity> identity = decode_identity(*text);
  if (!identity.ok()) return Error{identity.error().code, path + ": " + identity.error().text};
  return identity;
}

// By the first header of any file.
bool has_journal_of(const std::string& path, const StoreId& store) {
  const std::string journal = path + "/" + kJournalDirectory + "/";
  const auto names = names_in(journal);
  return names.ok() && std::any_of(names->begin(), names->end(), [&](const std::string& name) {
           const auto page = read_small(journal + name);
           return page.ok() && *page && is_journal_header_of(view_of(**page), store);
         });
}

}  // namespace

Result<bool> has_format(const std::string& path) {
  Result<void> known;
  if (auto text = read_small(path + "/FORMAT"); !text.ok()) {
    known = text.error();
  } else if (!*text) {
    return false;
  } else {
    TRY(check_owner(path, true));
    TRY(check_owner(path + "/FORMAT", false));
    known = check_format(path, **text);
  }
  // Nobody else writes an identity: what stands beside it is damaged.
  const bool may_mend = !known.ok() && known.error().code != Code::kUnsupported;
  if (known.ok() || (may_mend && read_identity(path).ok())) return true;
  return known.error();
}

Result<Identity> read_identity(const std::string& path, std::optional<BrokerId> meant) {
  Result<Identity> first = read_one(path, kFirst);
  const bool is_lost =
      !first.ok() && (first.error().code == Code::kCorruption || first.error().code == Code::kIo);
  if (!first.ok() && !is_lost) return first;
  Result<Identity> second = read_one(path, kSecond);
  if (!second.ok()) return first;
  if (is_lost) return second;
  if (first->broker != second->broker) return second->broker == meant ? second : first;
  const bool is_stray = first->store != second->store && has_journal_of(path, second->store) &&
                        !has_journal_of(path, first->store);
  return is_stray ? second : first;
}

// A full disk may do without the second; an older one must not stay beside the first.
Result<void> write_identity(const std::string& path, const Identity& identity) {
  TRY(replace_file(path, kFirst, encode_identity(identity)));
  auto written = replace_file(path, kSecond, encode_identity(identity));
  if (written.ok() || written.error().code != Code::kDiskFull) return written;
  const std::string second = path + "/" + kSecond;
  if (::unlink(second.c_str()) != 0 && errno != ENOENT) return failed("remove " + second);
  return sync_directory(path);
}

uint32_t read_format_version(const std::string& path) {
  const auto text = read_small(path + "/FORMAT");
  if (!text.ok() || !*text) return kFirstFeatureLevel;
  return supported_version_in(**text).value_or(kFirstFeatureLevel);
}

Result<void> write_format(const std::string& path, uint32_t version) {
  return replace_file(path, "FORMAT", format_text(version));
}

Result<void> mend_labels(const std::string& path, const Identity& identity) {
  const std::string text = encode_identity(identity);
  const std::string format = format_text(read_format_version(path));
  const std::array<std::pair<const char*, std::string_view>, 3> all = {
      {{kFirst, text}, {kSecond, text}, {"FORMAT", format}}};
  for (const auto& [name, wanted] : all) {
    const auto there = read_small(path + "/" + name);
    if (there.ok() && *there && **there == wanted) continue;
    auto written = replace_file(path, name, wanted);
    if (!written.ok() && written.error().code != Code::kDiskFull) return written;
  }
  return {};
}

}  // namespace strandlog::store
