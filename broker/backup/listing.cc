#include "broker/backup/listing.h"

#include "broker/common/task_group.h"

namespace strandlog::broker {

Async<std::string> Listing::next(std::string after) {
  if (page_ && after >= request_.after) {
    const auto found = std::ranges::upper_bound(page_->urls, after);
    if (found != page_->urls.end()) co_return *found;
    if (page_->next_page.empty()) co_return std::string();
  }
  page_.reset();
  request_.after = std::move(after);
  store::ObjectResponse page;
  do {
    request_.page = page.next_page;
    ++requests_;
    AWAIT_ASSIGN(page, context_.send(request_));
  } while (page.urls.empty() && !page.next_page.empty());
  page_ = std::move(page);
  if (page_->urls.empty()) co_return std::string();
  co_return page_->urls.front();
}

Async<std::vector<std::string>> Listing::below(std::string folder, uint64_t first) {
  std::vector<std::string> urls;
  for (std::string url = folder + store::sortable(first);; urls.push_back(url)) {
    AWAIT_ASSIGN(url, next(url));
    if (!url.starts_with(folder)) co_return urls;
  }
}

Async<> delete_objects(BackupContext& context, std::vector<std::string> urls) {
  constexpr size_t kDeletionsAtOnce = 8;
  TaskGroup<store::ObjectResponse> deletions(kDeletionsAtOnce);
  for (const std::string& url : urls)
    deletions.add([&] { return context.send({store::ObjectRequest::Kind::kDelete, url}); });
  while (!context.catalog.configs().tables().restore.is_running()) {
    if (deletions.empty()) co_return {};
    AWAIT_TRY(deletions.next());
  }
  co_return Error{Code::kBusy, "a restore is running"};
}

}  // namespace strandlog::broker
