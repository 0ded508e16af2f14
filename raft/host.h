// Host: the groups of one shard and the broker sessions their liveness rests on.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "base/pointer_index.h"
#include "raft/group.h"

namespace strandlog::raft {

struct GroupOutput {
  Uid uid;  ///< of the local replica
  Output output;
};

/// A session per broker pair, named by both boot ids; silence or a reported disconnect ends it.
/// Used by one thread.
class Host : public Liveness {
  struct Local;

 public:
  /// Names a group without a lookup, until it is removed.
  using Handle = Local*;

  /// A session ends after `silence_ticks` without a message of that broker.
  explicit Host(uint32_t silence_ticks) : silence_ticks_(silence_ticks) {}

  /// Adds a local replica; the uid must be new here.
  Group& add(GroupConfig config, Restored restored, uint64_t seed);
  void remove(Uid uid);
  Group* find(Uid uid);
  const Group* find(Uid uid) const;

  /// Anything at all arrived from `broker`. `leaderships_lost` is the sender's count of step-downs:
  /// when it grew, a StepDown may have been lost and every group led there is woken.
  /// `is_echo`: it shows that the sender has received a newer message of ours. Only that begins or
  /// extends a session, because a broker that can send but not receive replicates nothing.
  void heard(BrokerId broker, BootId boot, uint64_t leaderships_lost, bool is_echo = true);
  /// Its process runs, even if it receives nothing from here.
  bool is_heard(BrokerId broker) const;
  /// Whether `broker` has told a higher count since, or speaks in another boot now: what came with
  /// these is late, and a silence it announces may be that of a leader which has stepped down.
  bool is_late(BrokerId broker, BootId boot, uint64_t leaderships_lost) const;
  /// The connection was reported broken. What still arrives of that boot within kEchoTicks is taken
  /// for what was sent before, and is no sign of life.
  void disconnected(BrokerId broker);
  bool alive(BrokerId broker) const override;
  uint32_t write_ticks() const override { return write_ticks_; }
  void set_write_ticks(uint32_t ticks) { write_ticks_ = ticks; }
  /// Rises when local groups have stopped leading; goes into every heartbeat. Each rise wakes all
  /// groups that are led here. A host with many groups therefore collects the losses of groups that
  /// have found their next leader, for one tick per kGroupsPerTick groups.
  uint64_t leaderships_lost() const { return leaderships_lost_; }

  /// After a lost leadership the other quiet leaders speak again: who hears of the loss elsewhere
  /// no longer trusts their silence. Ages sessions, then ticks every group that is not asleep: a
  /// quiet one sleeps, at no cost, until something is stepped, touched or told to it.
  void tick();
  /// To the group whose local replica is message.to; dropped when there is none. Follow it by
  /// take(), unless the message was dropped. What a leader sent whose session is over is taken, and
  /// does not make it one that is heard.
  void step(const Message& message);
  /// After any call on a group itself (propose, sent, persisted, …): it may have something to take.
  void touch(Uid uid);
  /// The outputs of every touched group, by uid; those with nothing to carry out and an unchanged
  /// commit and in_sync_version() are left out.
  std::vector<GroupOutput> take();
  /// The same of one group, whatever it has. The uid must be known.
  Output take(Uid uid);

  Handle handle_of(Uid uid) const { return local_of(uid); }
  void step(Handle local, const Message& message);
  void touch(Handle local) { touch(*local); }
  /// As Group::poll().
  std::optional<Output> poll(Handle local);

 private:
  static constexpr uint32_t kEchoTicks = 2;
  static constexpr size_t kManyGroups = 1000;
  static constexpr size_t kGroupsPerTick = 100;

  struct Session {
    BootId boot;
    bool alive = false;
    uint32_t silent_ticks = 0;
    uint64_t leaderships_lost = 0;
    uint32_t echo_ticks = 0;  ///< left of kEchoTicks
  };
  struct Local {
    std::unique_ptr<Group> group;
    uint64_t taken_in_sync_version = 0;
    Uid uid;
    bool is_touched = false, is_awake = false;
    bool is_listed = false;  ///< in awake_
  };

  Local* local_of(Uid uid) const { return by_uid_.find(uid); }
  void touch(Local& local);
  void note_loss(Uid uid);
  void session_ended(BrokerId broker);
  void stir_leaders();
  void count_losses();
  /// The broker of the member that leads `group` as far as it knows; 0 when unknown.
  static BrokerId broker_led_by(const Group& group);
  /// Whether ticks may pass it by: its silence rests on a session that stands.
  bool may_sleep(const Group& group) const;
  template <class Call>
  void for_groups_with(BrokerId broker, Call call);

  uint32_t silence_ticks_;
  uint32_t write_ticks_ = 0;
  uint64_t leaderships_lost_ = 0;
  uint64_t ticks_ = 0;
  std::optional<uint64_t> uncounted_since_;  ///< the tick of the first loss that waits
  std::deque<std::pair<uint64_t, Uid>> unchecked_losses_;  ///< by tick
  uint64_t stirred_for_ = 0;  ///< leaderships_lost_ when the other leaders last spoke because of it
  std::map<BrokerId, Session> sessions_;
  std::map<BrokerId, uint64_t> heard_until_;  ///< in ticks
  std::map<Uid, Local> groups_;
  PointerIndex<Uid, Local> by_uid_;
  std::vector<Local*> touched_;
  std::vector<Local*> awake_;  ///< and some that have fallen asleep since the last tick
};

}  // namespace strandlog::raft
