// CurlLibrary: the functions of libcurl, which is loaded on first use.
#pragma once

#include <curl/curl.h>

#include "base/result.h"

namespace strandlog::store {

/// libcurl needs about twenty other libraries. Linking it would add half to the startup of every
/// command, although few of them send an HTTP request.
struct CurlLibrary {
  decltype(&curl_easy_init) easy_init = nullptr;
  decltype(&curl_easy_cleanup) easy_cleanup = nullptr;
  decltype(&curl_easy_reset) easy_reset = nullptr;
  decltype(&curl_easy_setopt) easy_setopt = nullptr;
  decltype(&curl_easy_perform) easy_perform = nullptr;
  decltype(&curl_easy_getinfo) easy_getinfo = nullptr;
  decltype(&curl_easy_header) easy_header = nullptr;
  decltype(&curl_easy_strerror) easy_strerror = nullptr;
  decltype(&curl_slist_append) slist_append = nullptr;
  decltype(&curl_slist_free_all) slist_free_all = nullptr;
  decltype(&curl_getdate) getdate = nullptr;
};

/// Loads and initializes that shared library, which then stays loaded. kUnsupported if it is
/// missing or lacks a function.
Result<CurlLibrary> load_curl_library(const char* file);

/// The system's libcurl. Any thread may call it. Only the first call loads the library.
const Result<CurlLibrary>& curl_library();

}  // namespace strandlog::store
