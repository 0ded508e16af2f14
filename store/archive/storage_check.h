// StorageCheck: tries each operation that an archive needs from its storage. Pure.
#pragma once

#include <optional>

#include "store/archive/object_store.h"

namespace strandlog::store {

/// It writes two small objects below ROOT/checks/NAME/, and deletes them again.
class StorageCheck {
 public:
  struct Outcome {
    std::string name;
    std::string problem;  ///< empty: it works
    bool is_required = true;
  };

  StorageCheck(const std::string& root, const std::string& name);

  /// Null at the end. Pass its result to take().
  const ObjectRequest* next() const { return at_ < steps_.size() ? &steps_[at_].request : nullptr; }
  void take(const Result<ObjectResponse>& response);
  const std::vector<Outcome>& outcomes() const { return outcomes_; }

 private:
  struct Step {
    const char* name;
    const char* advice;
    ObjectRequest request;
    Result<ObjectResponse> expected = ObjectResponse{};
    bool is_required = true;
  };

  std::vector<Step> steps_;
  size_t at_ = 0;
  std::vector<Outcome> outcomes_;
};

}  // namespace strandlog::store
