#include "store/archive/storage_check.h"

namespace strandlog::store {

StorageCheck::StorageCheck(const std::string& root, const std::string& name) {
  using enum ObjectRequest::Kind;
  constexpr const char* kToList = "it needs s3:ListBucket, or a readable directory";
  constexpr const char* kToWrite =
      "it needs s3:PutObject and perhaps archive.s3.encryption, or a writable directory";
  constexpr const char* kToDelete = "without s3:DeleteObject, nothing expires";
  const std::string folder = root + "/checks/" + name + "/", first = folder + "1",
                    second = folder + "2";
  const Bytes content = Bytes::copy(std::string_view("strandlog"));
  const ObjectRequest::Range range{2, 3};
  steps_ = {
      {"list", kToList, {kList, folder + "none/"}},
      {"report a missing object", kToList, {kGet, folder + "none"}, Error{Code::kNotFound, {}}},
      {"write", kToWrite, {kPut, first, {content}}},
      {"write", kToWrite, {kPut, second, {content}}},
      {"read",
       "it needs s3:GetObject, and kms:Decrypt with a KMS key",
       {kGet, first},
       ObjectResponse{content}},
      {"read a range",
       "restores read parts of objects",
       {.url = first, .range = range},
       part_of(content, range)},
      {"list new objects",
       "a listing must show a write at once",
       {kList, folder, {}, first},
       ObjectResponse{{}, {second}}},
      {"conditional write",
       "backups work without it",
       {kCreate, first, {content}},
       Error{Code::kConflict, {}},
       false},
      {"delete", kToDelete, {kDelete, first}},
      {"delete", kToDelete, {kDelete, second}},
      {"delete", kToDelete, {kGet, first}, Error{Code::kNotFound, {}}}};
}

void StorageCheck::take(const Result<ObjectResponse>& response) {
  const Step& step = steps_[at_++];
  const Result<ObjectResponse>& expected = step.expected;
  if (outcomes_.empty() || outcomes_.back().name != step.name)
    outcomes_.push_back({step.name, "", step.is_required});
  const bool works = response.ok()
                         ? expected.ok() && response->body.text() == expected->body.text() &&
                               response->urls == expected->urls
                         : !expected.ok() && response.error().code == expected.error().code;
  if (works || !outcomes_.back().problem.empty()) return;
  const bool is_outage = !response.ok() && response.error().code == Code::kIo && at_ == 1;
  outcomes_.back().problem =
      response.ok() ? "the storage does not support it" : response.error().text;
  if (!is_outage) outcomes_.back().problem += std::string("; ") + step.advice;
  if (is_outage || step.request.kind == ObjectRequest::Kind::kPut) at_ = steps_.size();
}

}  // namespace strandlog::store
