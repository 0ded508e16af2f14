#include "store/bucket/http_client.h"

#include <algorithm>
#include <array>

#include "store/bucket/curl_library.h"
#include "store/bucket/download_buffers.h"

namespace strandlog::store {
namespace {

constexpr long kConnectSeconds = 10, kStallSeconds = 30;
constexpr long kStallBytesPerSecond = 1024;
constexpr long kTransferBufferBytes = 512 << 10;

// HttpClient::send has checked that it is loaded.
const CurlLibrary& libcurl() { return *curl_library(); }

struct Transfer {
  static size_t upload(char* out, size_t /*size*/, size_t room, Transfer* self) {
    while (self->unsent.empty() && self->next_piece < self->body.size())
      self->unsent = self->body[self->next_piece++];
    const size_t count = std::min(room, self->unsent.size());
    std::copy_n(text_of(self->unsent).data(), count, out);
    self->unsent = self->unsent.subspan(count);
    return count;
  }
  static size_t download(const char* piece, size_t /*size*/, size_t count, Transfer* self) {
    curl_off_t length = 0;
    libcurl().easy_getinfo(self->curl, CURLINFO_CONTENT_LENGTH_DOWNLOAD_T, &length);
    const auto expected = static_cast<size_t>(std::max<curl_off_t>(length, 0));
    if (std::max(expected, self->received->size() + count) > self->max_bytes) return 0;
    if (self->received->empty()) self->received = take_download_buffer(expected);
    const ByteView bytes = view_of({piece, count});
    self->received->insert(self->received->end(), bytes.begin(), bytes.end());
    return count;
  }
  static int should_stop(const HttpClient* client, curl_off_t, curl_off_t, curl_off_t, curl_off_t) {
    return client->is_cancelled() ? 1 : 0;
  }

  CURL* curl;
  const std::vector<Bytes>& body;
  size_t max_bytes;
  size_t next_piece = 0;
  ByteView unsent = {};
  std::shared_ptr<std::vector<uint8_t>> received = take_download_buffer(0);
};

void set_up(Transfer& transfer, const HttpClient::Request& request) {
  CURL* curl = transfer.curl;
  libcurl().easy_setopt(curl, CURLOPT_URL, request.url.c_str());
  libcurl().easy_setopt(curl, CURLOPT_CUSTOMREQUEST, request.method.c_str());
  libcurl().easy_setopt(curl, CURLOPT_PROTOCOLS_STR, "http,https");
  libcurl().easy_setopt(curl, CURLOPT_USERAGENT, "strandlog");
  libcurl().easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
  libcurl().easy_setopt(curl, CURLOPT_CONNECTTIMEOUT, kConnectSeconds);
  libcurl().easy_setopt(curl, CURLOPT_LOW_SPEED_TIME, kStallSeconds);
  libcurl().easy_setopt(curl, CURLOPT_LOW_SPEED_LIMIT, kStallBytesPerSecond);
  libcurl().easy_setopt(curl, CURLOPT_TIMEOUT_MS, request.timeout_ms);
  libcurl().easy_setopt(curl, CURLOPT_BUFFERSIZE, kTransferBufferBytes);
  libcurl().easy_setopt(curl, CURLOPT_UPLOAD_BUFFERSIZE, kTransferBufferBytes);
  libcurl().easy_setopt(curl, CURLOPT_WRITEFUNCTION, Transfer::download);
  libcurl().easy_setopt(curl, CURLOPT_WRITEDATA, &transfer);
  if (request.url.starts_with("http://")) libcurl().easy_setopt(curl, CURLOPT_PROXY, "");
  if (request.method != "PUT" && request.method != "POST") return;
  libcurl().easy_setopt(curl, CURLOPT_UPLOAD, 1L);
  libcurl().easy_setopt(curl, CURLOPT_INFILESIZE_LARGE,
                        static_cast<curl_off_t>(total_bytes(request.body)));
  libcurl().easy_setopt(curl, CURLOPT_READFUNCTION, Transfer::upload);
  libcurl().easy_setopt(curl, CURLOPT_READDATA, &transfer);
}

}  // namespace

std::string url_encode(std::string_view text, std::string_view keep) {
  constexpr std::string_view kUnreserved =
      "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz-._~";
  std::string encoded;
  for (const char one : text) {
    const auto byte = static_cast<uint8_t>(one);
    if (kUnreserved.find(one) != std::string::npos || keep.find(one) != std::string::npos) {
      encoded += one;
    } else {
      encoded += {'%', kUnreserved[byte / 16], kUnreserved[byte % 16]};
    }
  }
  return encoded;
}

std::shared_ptr<void> HttpClient::take_handle() {
  const std::lock_guard lock(mutex_);
  if (idle_.empty()) return {libcurl().easy_init(), libcurl().easy_cleanup};
  auto handle = std::move(idle_.back());
  idle_.pop_back();
  return handle;
}

Result<HttpClient::Response> HttpClient::send(const Request& request) {
  if (!curl_library().ok()) return curl_library().error();
  auto handle = take_handle();
  CURL* curl = handle.get();
  Transfer transfer{curl, request.body, request.max_response_bytes};
  set_up(transfer, request);
  curl_slist* headers = libcurl().slist_append(nullptr, "Expect:");
  for (const auto& [name, value] : request.headers)
    headers = libcurl().slist_append(headers, (name + ": ").append(value).c_str());
  libcurl().easy_setopt(curl, CURLOPT_HTTPHEADER, headers);
  libcurl().easy_setopt(curl, CURLOPT_NOPROGRESS, 0L);
  libcurl().easy_setopt(curl, CURLOPT_XFERINFOFUNCTION, Transfer::should_stop);
  libcurl().easy_setopt(curl, CURLOPT_XFERINFODATA, this);
  if (!authorities_.empty()) libcurl().easy_setopt(curl, CURLOPT_CAINFO, authorities_.c_str());
  if (!authorities_.empty() && trust_ == Trust::kOnlyAuthorities)
    libcurl().easy_setopt(curl, CURLOPT_CAPATH, static_cast<const char*>(nullptr));
  std::array<char, CURL_ERROR_SIZE> why{};
  libcurl().easy_setopt(curl, CURLOPT_ERRORBUFFER, why.data());

  const CURLcode result = libcurl().easy_perform(curl);
  Response response{.body = Bytes(transfer.received, *transfer.received)};
  libcurl().easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &response.status);
  if (curl_header* date = nullptr;
      libcurl().easy_header(curl, "Date", 0, CURLH_HEADER, -1, &date) == CURLHE_OK) {
    if (const time_t seconds = libcurl().getdate(date->value, nullptr); seconds > 0)
      response.date_s = seconds;
  }
  libcurl().easy_reset(curl);
  libcurl().slist_free_all(headers);
  if (result == CURLE_WRITE_ERROR)
    return Error{Code::kUnreachable, "the response exceeds " +
                                         std::to_string(request.max_response_bytes >> 20) + " MiB"};
  if (result != CURLE_OK)
    return Error{Code::kUnreachable, why[0] != 0 ? why.data() : libcurl().easy_strerror(result)};
  const std::lock_guard lock(mutex_);
  idle_.push_back(std::move(handle));
  return response;
}

}  // namespace strandlog::store
