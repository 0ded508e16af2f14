#include "wire/decoding/registry.h"

#include <set>

#include "wire/detail/json_members.h"
#include "wire/http/target.h"

namespace strandlog::decoding {
namespace {
using nlohmann::json;
using wire::member_of;
using wire::text_in;

class SchemaDownload {
 public:
  explicit SchemaDownload(const Download& download) : download_(download) {}

  Result<RegisteredSchema> run(int32_t id) && {
    TRY(add("schema " + std::to_string(id), "/schemas/ids/" + std::to_string(id)));
    return std::move(schema_);
  }

 private:
  struct Reference {
    std::string name, path;
  };

  Result<void> add(const std::string& name, const std::string& path) {
    std::vector<Reference> references;
    ASSIGN(std::string text, read(path, references));
    for (const Reference& reference : references) {
      if (!seen_.insert(reference.name).second) continue;  // a diamond or a cycle
      if (seen_.size() > kMaxReferences)
        return Error{Code::kTooLarge, "it has more than 256 references"};
      if (const auto added = add(reference.name, reference.path); !added.ok())
        return Error{added.error().code,
                     added.error().text + ", in the reference " + reference.name};
    }
    schema_.texts.push_back({name, std::move(text)});
    return {};
  }

  Result<std::string> read(const std::string& path, std::vector<Reference>& references) {
    ASSIGN(const std::string body, download_(path));
    const json response = json::parse(body, nullptr, false);
    if (!member_of(response, "schema").is_string())
      return Error{Code::kIo, "the response is not that of a schema registry"};
    if (schema_.type.empty()) schema_.type = text_in(response, "schemaType");
    if (schema_.type.empty()) schema_.type = "AVRO";
    if (schema_.type == "JSON") return std::string();  // decoding does not need it
    if (schema_.type != "AVRO" && schema_.type != "PROTOBUF")
      return malformed("its type is " + schema_.type);
    std::string text = text_in(response, "schema");
    bytes_ += text.size();
    for (const json& reference : member_of(response, "references")) {
      const std::string subject = text_in(reference, "subject");
      const json& version = member_of(reference, "version");
      if (subject.empty() || subject == "." || subject == ".." || !version.is_number_integer())
        return malformed("a reference lacks a subject or a version");
      // Records outlive a subject that was deleted softly.
      const http::Target target{{"subjects", subject, "versions", version.dump()},
                                {{"deleted", "true"}}};
      references.push_back({text_in(reference, "name"), http::to_text(target)});
      bytes_ += references.back().name.size() + references.back().path.size();
    }
    if (bytes_ > kMaxSchemaBytes)
      return Error{Code::kTooLarge, "it has more than 1 MiB, with its references"};
    return text;
  }

  const Download& download_;
  RegisteredSchema schema_;
  std::set<std::string> seen_;
  size_t bytes_ = 0;
};

}  // namespace

Result<RegisteredSchema> download_schema(const Download& download, int32_t id) {
  return SchemaDownload(download).run(id);
}

}  // namespace strandlog::decoding
