#include "client/runtime/key_source.h"

#include <cstdlib>
#include <filesystem>
#include <utility>

#include "base/option_types.h"
#include "client/rpc/error.h"

namespace strandlog::client {
namespace {

constexpr int64_t kReloadKeysMs = 1000;

std::string variable(const char* name) {
  const char* value = secure_getenv(name);
  return value ? value : "";
}

}  // namespace

Result<KeySource> KeySource::open(const ClientConfig& config) {
  KeySource source;
  const std::string path = config.key_file.empty() && config.reads_environment
                               ? variable("STRANDLOG_KEY_FILE")
                               : config.key_file;
  if (path.empty()) return source;
  auto keys = security::KeyFile::read(path);
  if (!keys.ok()) return public_error(keys.error());
  source.keys_ = std::make_shared<const security::KeyFile>(std::move(*keys));
  std::error_code failure;
  // A pipe can be read only once.
  if (std::filesystem::is_regular_file(path, failure))
    source.path_ = std::filesystem::absolute(path, failure);
  const auto allows =
      parse_option_text({.type = OptionType::kBool}, variable("STRANDLOG_ALLOW_PLAINTEXT"));
  source.allows_plaintext_ =
      config.allow_plaintext || (config.reads_environment && allows.ok() && *allows != 0);
  return source;
}

wire::CurveOptions KeySource::curve_options() const {
  if (!keys_) return {};
  return {.keys = [this] { return keys_; }, .may_fall_back = allows_plaintext_};
}

bool KeySource::reload(Time now) {
  if (path_.empty() || now < next_reload_) return false;
  next_reload_ = now.plus_ms(kReloadKeysMs);
  auto keys = security::KeyFile::read(path_);
  if (!keys.ok()) return false;
  const auto before =
      std::exchange(keys_, std::make_shared<const security::KeyFile>(std::move(*keys)));
  return before->own.front() != keys_->own.front();
}

}  // namespace strandlog::client
