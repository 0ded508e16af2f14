#include "wire/decoding/registry.h"

#include <algorithm>
#include <set>

#include "wire/detail/json_members.h"
#include "wire/http/target.h"

namespace strandlog::decoding {
namespace {
using nlohmann::json;
using wire::member_of;
using wire::text_in;

/// The length of ":.NAME:" at the start of a subject, or 0 in the default context.
size_t context_size(const std::string& subject) {
  return subject.starts_with(":.") ? subject.find(':', 2) + 1 : 0;
}

/// A registry may refuse the subject, if the schema is registered under another one.
Result<std::string> download_for(const Download& download, http::Target target,
                                 const std::string& subject) {
  const std::string without_subject = http::to_text(target);
  if (subject.empty()) return download(without_subject);
  target.query["subject"] = subject;
  auto body = download(http::to_text(target));
  if (body.ok() || (body.error().code != Code::kNotFound && body.error().code != Code::kDenied))
    return body;
  return download(without_subject);
}

class SchemaDownload {
 public:
  explicit SchemaDownload(const Download& download) : download_(download) {}

  Result<RegisteredSchema> run(const SchemaName& name) && {
    const auto body =
        name.guid.empty()
            ? download_for(download_, {{"schemas", "ids", std::to_string(name.id)}}, name.subject)
            : download_("/schemas/guids/" + name.guid);
    TRY(add(name.text(), body, ""));
    return std::move(schema_);
  }

 private:
  struct Reference {
    std::string name, path, context;
  };

  Result<void> add(const std::string& name, const Result<std::string>& body,
                   const std::string& context) {
    if (!body.ok()) return body.error();
    std::vector<Reference> references;
    ASSIGN(std::string text, read(*body, context, references));
    for (const Reference& reference : references) {
      if (!seen_.insert(reference.name).second) continue;  // a diamond or a cycle
      if (seen_.size() > kMaxReferences)
        return Error{Code::kTooLarge, "it has more than 256 references"};
      if (const auto added = add(reference.name, download_(reference.path), reference.context);
          !added.ok())
        return Error{added.error().code,
                     added.error().text + ", in the reference " + reference.name};
    }
    schema_.texts.push_back({name, std::move(text)});
    return {};
  }

  Result<std::string> read(const std::string& body, std::string context,
                           std::vector<Reference>& references) {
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
    if (const std::string own = text_in(response, "subject"); context_size(own) > 0)
      context = own.substr(0, context_size(own));
    for (const json& reference : member_of(response, "references")) {
      std::string subject = text_in(reference, "subject");
      const json& version = member_of(reference, "version");
      if (subject.empty() || subject == "." || subject == ".." || !version.is_number_integer())
        return malformed("a reference lacks a subject or a version");
      if (context_size(subject) == 0) subject.insert(0, context);
      // Records outlive a subject that was deleted softly.
      const http::Target target{{"subjects", subject, "versions", version.dump()},
                                {{"deleted", "true"}}};
      references.push_back({text_in(reference, "name"), http::to_text(target),
                            subject.substr(0, context_size(subject))});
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

Result<RegisteredSchema> download_schema(const Download& download, const SchemaName& name) {
  return SchemaDownload(download).run(name);
}

bool is_of_other_topics(const Download& download, const SchemaName& name) {
  const auto body = download_for(
      download, {{"schemas", "ids", std::to_string(name.id), "versions"}, {{"deleted", "true"}}},
      name.subject);
  const json versions = json::parse(body.ok() ? *body : "", nullptr, false);
  const auto is_of_other = [&](const json& version) {
    std::string subject = text_in(version, "subject");
    subject.erase(0, context_size(subject));
    // Any topic can use a subject that is named after a record type.
    if (!subject.ends_with("-key") && !subject.ends_with("-value")) return false;
    const size_t role = subject.rfind('-');
    return !name.subject.ends_with(subject.substr(role)) ||
           name.subject.find(subject.substr(0, role)) == std::string::npos;
  };
  return versions.is_array() && !versions.empty() &&
         std::all_of(versions.begin(), versions.end(), is_of_other);
}

}  // namespace strandlog::decoding
