// The four seams to the world: Clock, Random, Disk, Transport. Handed in by main or the simulator.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/result.h"

namespace strandlog {

/// Monotonic time since an arbitrary start, in microseconds.
struct Time {
  int64_t us = 0;
  auto operator<=>(const Time&) const = default;
  Time plus_ms(int64_t ms) const { return {us + ms * 1000}; }
};

/// Read once per turn by a shard.
class Clock {
 public:
  virtual ~Clock() = default;
  virtual Time now() = 0;
  /// Milliseconds since 1970, for append times. May jump; users of it never go backwards.
  virtual int64_t wall_ms() = 0;
};

class Random {
 public:
  virtual ~Random() = default;
  virtual uint64_t next() = 0;
  template <class U>
  U uuid() {
    U id;
    for (size_t i = 0; i < 16; i += 8) {
      uint64_t v = next();
      std::memcpy(id.bytes.data() + i, &v, 8);
    }
    return id;
  }
};

// ---------------------------------------------------------------------------------------- Disk

/// An open file of a Disk. 0 = none.
struct FileHandle {
  uint64_t value = 0;
  auto operator<=>(const FileHandle&) const = default;
};

enum class OpenMode {
  kRead,          ///< must exist; buffered
  kReadDirect,    ///< must exist; from the medium, which the system does not remember (O_DIRECT)
  kWriteDirect,   ///< created if absent (O_DIRECT)
  kWriteBuffered  ///< created if absent
};
constexpr bool is_for_reading(OpenMode mode) {
  return mode == OpenMode::kRead || mode == OpenMode::kReadDirect;
}
/// Positions, sizes and memory are in units of 4096.
constexpr bool is_direct(OpenMode mode) {
  return mode == OpenMode::kReadDirect || mode == OpenMode::kWriteDirect;
}

/// One asynchronous operation. Buffers stay alive until its DiskDone is polled.
struct DiskOp {
  /// kFlushAll makes all files and names durable. It takes neither file nor path, and requires
  /// Disk::can_flush_all().
  enum class Kind { kWrite, kRead, kAllocate, kFlush, kRemove, kFlushDirectory, kFlushAll };
  /// Each lane runs in order and beside the others. kJournal: what an ack waits for. kRead: what a
  /// reader waits for. kBackground: what nobody waits for. kDirect, and the lanes that follow it:
  /// segment writes that an ack waits for.
  enum class Lane { kJournal, kRead, kBackground, kDirect };
  static constexpr size_t kDirectLanes = 4;
  static constexpr size_t kLanes = 3 + kDirectLanes;
  static constexpr Lane direct_lane(size_t number) {
    return static_cast<Lane>(static_cast<size_t>(Lane::kDirect) + number % kDirectLanes);
  }
  Kind kind = Kind::kWrite;
  Lane lane = Lane::kJournal;
  uint64_t ticket = 0;        ///< the caller's name for it
  FileHandle file;            ///< not for kRemove, kFlushDirectory
  uint64_t position = 0;      ///< kAllocate: reserves [0, position)
  std::vector<Bytes> pieces;  ///< kWrite: written one after the other from `position`
  bool flush_after = false;   ///< kWrite, kAllocate: durable when done; earlier writes may not be
  MutableByteView into;       ///< kRead: filled with up to its size() bytes
  bool may_yield = false;     ///< kRead: it may be slowed down for the sake of writes
  std::string path;           ///< kRemove, kFlushDirectory
};

struct DiskDone {
  uint64_t ticket = 0;
  Result<uint64_t> result = uint64_t{0};  ///< bytes moved, or kIo / kDiskFull
  uint64_t busy_us = 0;                   ///< how long it ran, without its time in the lane's queue
  bool has_failed_to_open = false;        ///< the error is that of Disk::open_later()
};

/// The only door to durable bytes. One shard thread uses it; the composition root owns it.
/// Blocking calls are for start-up, for rare metadata and for offline tools; while a shard serves,
/// file contents go through submit and poll. Paths are relative to the data directory.
class Disk {
 public:
  virtual ~Disk() = default;

  virtual Result<FileHandle> open(const std::string& path, OpenMode mode) = 0;
  /// Like open(), without blocking: each submitted operation tries to open the file until one has
  /// succeeded. A mode for writing also creates the file's directory. Only for submit() and
  /// close().
  virtual FileHandle open_later(const std::string& path, OpenMode mode) = 0;
  virtual void close(FileHandle file) = 0;
  virtual Result<uint64_t> size(FileHandle file) = 0;
  /// Reads up to into.size() bytes at `position`; fewer only at the end of the file.
  virtual Result<uint64_t> read(FileHandle file, uint64_t position, MutableByteView into) = 0;
  virtual Result<void> write(FileHandle file, uint64_t position, ByteView bytes) = 0;
  virtual Result<void> flush(FileHandle file) = 0;
  /// Reserves [0, bytes) so that later writes inside need no new blocks. Content reads as zero.
  virtual Result<void> allocate(FileHandle file, uint64_t bytes) = 0;
  virtual Result<void> make_directory(const std::string& path) = 0;  ///< fine if it exists
  /// Makes creations and removals inside `path` durable.
  virtual Result<void> flush_directory(const std::string& path) = 0;
  virtual Result<std::vector<std::string>> list(const std::string& path) = 0;  ///< sorted names
  virtual Result<void> remove(const std::string& path) = 0;
  virtual Result<uint64_t> free_bytes() = 0;
  virtual bool can_flush_all() const { return false; }

  /// Starts `op`; its DiskDone comes out of a later poll().
  virtual void submit(DiskOp op) = 0;
  /// Moves finished operations into `done`, oldest first per lane. Never blocks.
  virtual void poll(std::vector<DiskDone>& done) = 0;
};

// ----------------------------------------------------------------------------------- Transport

/// One end of a connection as this process knows it: made by connect(), or seen on a listener.
struct LinkId {
  uint64_t value = 0;
  auto operator<=>(const LinkId&) const = default;
};

/// What travels: one control frame (Cap'n Proto) and any number of blob frames.
struct Message {
  Bytes control;
  std::vector<Bytes> blobs;
  size_t byte_count() const {
    size_t n = control.size();
    for (const Bytes& b : blobs) n += b.size();
    return n;
  }
};

enum class ListenerKind : uint8_t { kClient, kPeer };

/// Why a link made by connect() did not come up.
enum class Refusal : uint8_t {
  kNone,
  kKeyRequired,    ///< the listener has a key, and this side has none
  kNotEncrypted,   ///< this side has a key, and the listener has none
  kKeyRejected,    ///< the listener does not admit this side's key
  kNoHandshake,    ///< the listener has a key that this side does not trust, or is restarting
  kOtherProtocol,  ///< the listener closes connections without a greeting
  kNoDescriptor,   ///< this process has none left
};

struct NetEvent {
  enum class Kind {
    kMessage,
    kUp,
    kDown,
    kRefused
  };  ///< all but kMessage: of links made by connect()
  Kind kind = Kind::kMessage;
  LinkId link;
  ListenerKind listener = ListenerKind::kClient;  ///< where an incoming message arrived
  bool incoming = false;                          ///< the link was made by the other side
  Message message;
  /// From an encrypted listener: the public key that the sender has proved, and its IP address.
  std::string key = {};
  std::string host = {};
  Refusal refusal = Refusal::kNone;  ///< of kRefused; the link keeps trying
  /// From a private broker's listener: why the sender's local user is refused. Empty: it is not.
  std::string denial = {};
};

/// Messages arrive whole, in order per link, or not at all; a broken link may lose what was under
/// way and connects again by itself. Used by one thread.
class Transport {
 public:
  virtual ~Transport() = default;
  /// Accepts connections on "HOST:PORT".
  virtual Result<void> listen(ListenerKind kind, const std::string& address) = 0;
  /// Starts connecting to "HOST:PORT"; never fails for an absent peer. Each call is a new link.
  virtual LinkId connect(const std::string& address) = 0;
  /// Like connect(), for large messages. Their encryption does not delay other links.
  virtual LinkId connect_bulk(const std::string& address) { return connect(address); }
  /// False if the connection of an incoming link has ended.
  virtual bool is_connected(LinkId) { return true; }
  /// The IP address behind an incoming link, or an empty text. Nothing if its connection has ended.
  virtual std::optional<std::string> peer_host(LinkId) { return ""; }
  virtual void close(LinkId link) = 0;
  /// False when the link is unknown or its queue is full: the message is dropped.
  virtual bool send(LinkId link, Message message) = 0;
  /// Moves what has arrived into `events`, oldest first, at most a bounded number. Never blocks.
  virtual void poll(std::vector<NetEvent>& events) = 0;
};

}  // namespace strandlog
