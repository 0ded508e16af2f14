// The pages of an index of keys. Pure. Byte format: store/format.md, "Indexes of keys".
#pragma once

#include <deque>

#include "broker/common/record_keys.h"
#include "store/codec.h"

namespace strandlog::broker {

/// One record under one of its names.
struct Posting {
  KeyName name;
  KeyHit hit;
  bool operator==(const Posting&) const = default;

  /// In the order of a run, which is by name and then by offset.
  bool is_after(const KeyName& other, Offset offset) const {
    if (name.hash != other.hash) return name.hash > other.hash;
    return name == other ? hit.offset > offset : name > other;
  }
};

/// The names of its postings point into the page.
class PageReader {
 public:
  explicit PageReader(Bytes page = {}) : page_(std::move(page)), reader_(page_) {}

  /// False at the end, and at bytes that are no posting.
  bool next();
  const Posting& posting() const { return posting_; }
  bool ok() const { return reader_.ok(); }

 private:
  Bytes page_;
  store::FieldReader reader_;
  Posting posting_;
};

/// Packs postings into the pages of a run.
class PageWriter {
 public:
  static constexpr size_t kPageBytes = 4000;

  /// Requires the order of a run.
  void add(const Posting& posting);
  void finish();

  /// The caller removes those that it has stored.
  std::deque<Bytes>& pages() { return pages_; }
  /// The first hash of each page so far.
  const std::vector<uint32_t>& fences() const { return fences_; }
  uint64_t bytes() const { return bytes_; }
  /// 0 without an ID.
  int64_t newest_id_ms() const { return newest_id_ms_; }

 private:
  store::FieldWriter page_;
  std::deque<Bytes> pages_;
  std::vector<uint32_t> fences_;
  std::string last_bytes_;
  Posting last_;  ///< its name has no bytes: they are in last_bytes_
  uint64_t bytes_ = 0;
  int64_t newest_id_ms_ = 0;
};

}  // namespace strandlog::broker
