#include "tools/cli/records/decode_options.h"

#include <thread>

#include "base/system_env.h"
#include "store/bucket/web_source.h"
#include "tools/cli/frame/interrupt.h"
#include "tools/cli/frame/profile.h"
#include "wire/decoding/protobuf.h"

namespace strandlog::tools {

namespace {

/// A printed record cannot be decoded later, so the first failure of an outage is retried for 5 s.
class PatientDownload {
 public:
  explicit PatientDownload(const store::WebSource::Settings& registry)
      : source_(std::make_shared<store::WebSource>(registry)) {}

  Result<std::string> operator()(const std::string& path) {
    constexpr long kTimeoutMs = 10'000;
    const Time deadline = SystemClock().now().plus_ms(is_failing_ ? 0 : 5000);
    while (true) {
      auto body =
          source_->get(path, kTimeoutMs, decoding::kMaxResponseBytes, decoding::kMissingMark);
      is_failing_ =
          !body.ok() && (body.error().code == Code::kIo || body.error().code == Code::kUnreachable);
      if (!is_failing_ || interrupted() || SystemClock().now() >= deadline) return body;
      std::this_thread::sleep_for(std::chrono::milliseconds(500));
    }
  }

 private:
  std::shared_ptr<store::WebSource> source_;
  bool is_failing_ = false;
};

}  // namespace

OptionTable decode_options() {
  OptionTable table = {
      {.name = "decode",
       .type = OptionType::kBool,
       .help =
           "print Avro, Protobuf and JSON Schema keys and values as JSON, which --key and --grep "
           "then see. A value that cannot be decoded is printed as base64, and the exit code is "
           "7"}};
  table.insert(table.end(), registry_options().begin(), registry_options().end());
  return table;
}

Result<std::unique_ptr<decoding::RecordDecoder>> decoder_of(const OptionValues& values) {
  const bool has_registry = values.has("schema-registry");
  if (!values.flag("decode")) {
    if (has_registry && values.origin("schema-registry") == Origin::kFlag)
      return Error{Code::kInvalidArgument, "--schema-registry requires --decode"};
    return std::unique_ptr<decoding::RecordDecoder>();
  }
  if (!has_registry)
    return Error{Code::kInvalidArgument,
                 "--decode requires --schema-registry URL, or a profile with it"};
  // A profile's credentials are for the profile's registry.
  const auto text = [&](const char* name) {
    const bool is_for_another =
        values.origin(name) == Origin::kFile && values.origin("schema-registry") != Origin::kFile;
    return values.has(name) && !is_for_another ? values.text(name) : "";
  };
  const store::WebSource::Settings registry{text("schema-registry"), text("schema-registry-ca"),
                                            text("schema-registry-token"),
                                            text("schema-registry-user-info")};
  if (const auto valid = registry.check(); !valid.ok())
    return Error{Code::kInvalidArgument, "--schema-registry: " + valid.error().text};
  static SystemClock clock;
  return std::make_unique<decoding::RecordDecoder>(PatientDownload(registry),
                                                   decoding::compile_protobuf, clock);
}

}  // namespace strandlog::tools
