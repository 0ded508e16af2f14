#include "store/bucket/aws_profiles.h"

#include <unistd.h>

#include <algorithm>
#include <cctype>
#include <filesystem>

#include "base/printable.h"
#include "base/text_file.h"

namespace strandlog::store {
namespace {

std::string without_word(std::string_view word, const std::string& text) {
  return text.starts_with(word) ? without_blanks(text.substr(word.size())) : text;
}

std::string without_quotes(const std::string& text) {
  const bool is_quoted = text.size() >= 2 && text.front() == text.back() &&
                         (text.front() == '"' || text.front() == '\'');
  return is_quoted ? text.substr(1, text.size() - 2) : text;
}

}  // namespace

std::string without_blanks(std::string_view text) {
  constexpr const char* kBlanks = " \t\r\n";
  text = text.substr(0, text.find_last_not_of(kBlanks) + 1);
  return std::string(text.substr(std::min(text.size(), text.find_first_not_of(kBlanks))));
}

AwsProfiles parse_aws_profiles(std::string_view text, AwsProfiles earlier) {
  std::string parent;  // the last setting, if it has no value
  size_t parent_indent = 0;
  for (std::string section = "default"; !text.empty();) {
    const std::string_view whole = text.substr(0, text.find('\n'));
    text.remove_prefix(std::min(text.size(), whole.size() + 1));
    const std::string line = without_blanks(
        whole.substr(0, std::min({whole.find(" #"), whole.find("\t#"), whole.find(" ;")})));
    if (line.starts_with('#') || line.starts_with(';')) continue;
    if (line.starts_with('[')) {
      parent.clear();
      section = without_word("profile ", without_blanks(line.substr(1, line.find(']') - 1)));
    } else if (const size_t equals = line.find('='); equals != std::string::npos) {
      std::string name = without_word("export ", without_blanks(line.substr(0, equals)));
      for (char& one : name) one = static_cast<char>(std::tolower(static_cast<uint8_t>(one)));
      const std::string value = without_quotes(without_blanks(line.substr(equals + 1)));
      const size_t indent = whole.find_first_not_of(" \t");
      if (!parent.empty() && indent > parent_indent) {
        name.insert(0, parent + ".");
      } else {
        parent = equals + 1 == line.size() ? name : "";
        parent_indent = indent;
      }
      earlier[section][name] = value;
    }
  }
  return earlier;
}

Result<AwsProfiles> read_aws_profiles(const std::vector<std::string>& files) {
  AwsProfiles profiles;
  for (const std::string& file : files) {
    std::error_code ignored;
    if (::access(file.c_str(), R_OK) != 0 || std::filesystem::is_directory(file, ignored)) continue;
    ASSIGN(const std::string text, read_text_file(file, "the AWS file"));
    profiles = parse_aws_profiles(text, std::move(profiles));
  }
  return profiles;
}

Result<S3Credentials> keys_of(AwsProfile profile) {
  const S3Credentials credentials{profile["aws_access_key_id"], profile["aws_secret_access_key"],
                                  profile["aws_session_token"]};
  TRY(check_s3_credentials(credentials));
  return credentials;
}

Result<S3Credentials> parse_s3_credentials(std::string_view text, const std::string& profile,
                                           bool falls_back) {
  AwsProfiles profiles = parse_aws_profiles(text);
  if (profiles.empty() || profiles.contains(profile)) return keys_of(profiles[profile]);
  if (falls_back && profiles.contains("default")) return keys_of(profiles["default"]);
  return Error{Code::kInvalidArgument, "the S3 credentials file has no profile [" +
                                           printable(profile) +
                                           "]: choose one with archive.s3.profile"};
}

bool fits_header(std::string_view value) {
  return std::ranges::all_of(value, [](char one) { return one >= ' ' && one <= '~'; });
}

Result<void> check_s3_credentials(const S3Credentials& credentials) {
  const std::string sent = credentials.key_id + credentials.session_token;
  if (!credentials.key_id.empty() && !credentials.secret.empty() && fits_header(sent) &&
      sent.find(' ') == std::string::npos)
    return {};
  return Error{Code::kInvalidArgument,
               "the S3 credentials lack a valid aws_access_key_id or aws_secret_access_key"};
}

}  // namespace strandlog::store
