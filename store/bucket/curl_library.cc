#include "store/bucket/curl_library.h"

#include <dlfcn.h>

namespace strandlog::store {

Result<CurlLibrary> load_curl_library(const char* file) {
  const auto unusable = [file](const std::string& why) {
    return Error{Code::kUnsupported, std::string("cannot use ") + file + " (" + why +
                                         "): install libcurl 7.85 or later"};
  };
  void* handle = dlopen(file, RTLD_NOW | RTLD_LOCAL);
  if (handle == nullptr) return unusable(dlerror());

  std::string missing;
  const auto find = [&]<class Function>(Function*& function, const char* name) {
    function = reinterpret_cast<Function*>(dlsym(handle, name));
    if (function == nullptr) missing = name;
  };
  CurlLibrary library;
  decltype(&curl_global_init) global_init = nullptr;
  find(library.easy_init, "curl_easy_init");
  find(library.easy_cleanup, "curl_easy_cleanup");
  find(library.easy_reset, "curl_easy_reset");
  find(library.easy_setopt, "curl_easy_setopt");
  find(library.easy_perform, "curl_easy_perform");
  find(library.easy_getinfo, "curl_easy_getinfo");
  find(library.easy_header, "curl_easy_header");
  find(library.easy_strerror, "curl_easy_strerror");
  find(library.slist_append, "curl_slist_append");
  find(library.slist_free_all, "curl_slist_free_all");
  find(library.getdate, "curl_getdate");
  find(global_init, "curl_global_init");
  if (global_init == nullptr || !missing.empty()) return unusable("it has no " + missing);
  if (const CURLcode result = global_init(CURL_GLOBAL_DEFAULT); result != CURLE_OK)
    return unusable(library.easy_strerror(result));
  return library;
}

const Result<CurlLibrary>& curl_library() {
  static const Result<CurlLibrary> kLibrary = load_curl_library("libcurl.so.4");
  return kLibrary;
}

}  // namespace strandlog::store
