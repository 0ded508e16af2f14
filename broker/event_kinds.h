// The closed list of a broker's events. Names are a contract: docs/EVENTS.md has a row for each.
#pragma once

#include <string_view>

#include "base/log.h"

namespace strandlog::broker {

struct EventKind {
  std::string_view name;  ///< for programs
  LogLevel level;
  std::string_view text;  ///< for people; it may change
};

namespace events {

// ---- what a start finds
constexpr EventKind kStarted{"started", LogLevel::kInfo, "started"};
constexpr EventKind kBlank{"blank", LogLevel::kInfo,
                           "blank: waiting to join, or: strandlog cluster found"};
constexpr EventKind kFounded{"founded", LogLevel::kInfo, "founded"};
constexpr EventKind kJoined{"joined", LogLevel::kInfo, "joined"};
constexpr EventKind kWiped{
    "wiped", LogLevel::kWarn,
    "the cluster knew this broker with another disk: its replicas come back by themselves"};
constexpr EventKind kOlderCopy{"older-copy", LogLevel::kError,
                               "taking part in nothing until the others can spare this store"};
constexpr EventKind kNumberTaken{
    "number-taken", LogLevel::kError,
    "another broker runs under this number: give this one a broker.id of its own"};
constexpr EventKind kSetAside{
    "set-aside", LogLevel::kError,
    "this store cannot be trusted: it is set aside, and the broker begins with an empty one"};
constexpr EventKind kStateDamaged{"state-damaged", LogLevel::kWarn,
                                  "state/ was damaged: its tables are made again"};
constexpr EventKind kLogCut{
    "log-cut", LogLevel::kWarn,
    "log cut where its journal is damaged: the other replicas have the rest"};

// ---- its disk
constexpr EventKind kReplicaFaulty{"replica-faulty", LogLevel::kError,
                                   "a replica is out of service"};
constexpr EventKind kEntriesDamaged{"entries-damaged", LogLevel::kError,
                                    "entries of a replica cannot be read"};
constexpr EventKind kEntriesMended{"entries-mended", LogLevel::kInfo,
                                   "damaged entries were written anew from another copy"};
constexpr EventKind kHeaderDamaged{"header-damaged", LogLevel::kWarn,
                                   "a segment's header was damaged, and is written anew"};
constexpr EventKind kJournalFileGone{
    "journal-file-gone", LogLevel::kError,
    "a file of the journal was deleted or cut short: it is made anew from memory"};
constexpr EventKind kMendingFailed{
    "mending-failed", LogLevel::kWarn,
    "damaged entries cannot be written anew where they were: their replica is replaced"};
constexpr EventKind kDiskFull{"disk-full", LogLevel::kWarn,
                              "the disk is full: others take over what they have room for"};
constexpr EventKind kDiskHasRoom{"disk-has-room", LogLevel::kInfo, "the disk takes records again"};
constexpr EventKind kDiskStalled{"disk-stalled", LogLevel::kWarn,
                                 "the disk does not answer: giving up leaderships"};

// ---- other brokers, and replicas on their way
constexpr EventKind kPeerRefused{"peer-refused", LogLevel::kWarn, "refused a peer"};
constexpr EventKind kDiskReplaced{"disk-replaced", LogLevel::kWarn,
                                  "a broker is back with another disk: what it had is made anew"};
constexpr EventKind kMoveBegun{"move-begun", LogLevel::kInfo, "a replica is made"};
constexpr EventKind kMoveDone{"move-done", LogLevel::kInfo,
                              "a new replica has caught up, and votes"};
constexpr EventKind kMoveFailed{
    "move-failed", LogLevel::kWarn,
    "a new replica is given up: its broker is gone, or cannot trust what it has of it"};
constexpr EventKind kMoveWithoutRoom{"move-without-room", LogLevel::kWarn,
                                     "a new replica is given up: its broker has no room for it"};
constexpr EventKind kCatalogForced{"catalog-forced", LogLevel::kWarn,
                                   "the catalog goes on without the brokers whose disks are gone"};
constexpr EventKind kWrittenOff{"written-off", LogLevel::kWarn,
                                "a partition goes on without the replicas whose disks are gone"};

}  // namespace events
}  // namespace strandlog::broker
