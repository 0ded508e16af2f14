#include "tools/cli/records/decode_options.h"

#include "base/system_env.h"
#include "store/bucket/web_source.h"
#include "wire/decoding/protobuf.h"

namespace strandlog::tools {

OptionTable decode_options() {
  return {
      {.name = "decode",
       .type = OptionType::kBool,
       .help =
           "print Avro, Protobuf and JSON Schema keys and values as JSON, which --key and --grep "
           "then see. A value that cannot be decoded is printed as base64, and the exit code is 7"},
      {.name = "schema-registry",
       .unit = "URL",
       .help = "the registry for --decode",
       .env = "STRANDLOG_SCHEMA_REGISTRY_URL"},
      {.name = "schema-registry-ca",
       .unit = "FILE",
       .help = "the authorities to trust for the registry",
       .env = "STRANDLOG_SCHEMA_REGISTRY_CA_LOCATION"},
      {.name = "schema-registry-user-info",
       .unit = "FILE",
       .help = "a file with USER:PASSWORD for the registry",
       .env = "STRANDLOG_SCHEMA_REGISTRY_USER_INFO_LOCATION"},
      {.name = "schema-registry-token",
       .unit = "FILE",
       .help = "a file with a bearer token for the registry",
       .env = "STRANDLOG_SCHEMA_REGISTRY_TOKEN_LOCATION"}};
}

Result<std::unique_ptr<decoding::RecordDecoder>> decoder_of(const OptionValues& values) {
  constexpr long kTimeoutMs = 10'000;
  const bool has_registry = values.has("schema-registry");
  if (!values.flag("decode")) {
    if (has_registry && values.origin("schema-registry") == Origin::kFlag)
      return Error{Code::kInvalidArgument, "--schema-registry requires --decode"};
    return std::unique_ptr<decoding::RecordDecoder>();
  }
  if (!has_registry)
    return Error{Code::kInvalidArgument, "--decode requires --schema-registry URL"};
  const auto text = [&](const char* name) { return values.has(name) ? values.text(name) : ""; };
  const store::WebSource::Settings registry{text("schema-registry"), text("schema-registry-ca"),
                                            text("schema-registry-token"),
                                            text("schema-registry-user-info")};
  if (const auto valid = registry.check(); !valid.ok())
    return Error{Code::kInvalidArgument, "--schema-registry: " + valid.error().text};
  const auto download =
      [source = std::make_shared<store::WebSource>(registry)](const std::string& path) {
        return source->get(path, kTimeoutMs, decoding::kMaxResponseBytes);
      };
  static SystemClock clock;
  return std::make_unique<decoding::RecordDecoder>(download, decoding::compile_protobuf, clock);
}

}  // namespace strandlog::tools
