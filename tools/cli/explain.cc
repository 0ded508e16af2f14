// explain: what an error's name means, and what to do about it.
#include <algorithm>

#include "base/option_types.h"
#include "base/printable.h"
#include "tools/cli/frame/command.h"

namespace strandlog::tools {
namespace {

struct Explanation {
  Code code;
  const char* meaning;
  const char* next;
};

constexpr Explanation kExplanations[] = {
    {Code::kInternal, "The program reached a state that should be impossible.",
     "Report it as a bug, with the broker's log from that time (strandlog dev logs)."},
    {Code::kInvalidArgument, "The request is invalid and can never succeed. Nothing was changed.",
     "Correct the request: the message names the invalid value and what was expected."},
    {Code::kNotFound, "No topic, partition, broker, consumer group or file has this name.",
     "See what exists: strandlog topic list, broker list, group list."},
    {Code::kOutOfRange, "The offset is outside the range that the partition holds.",
     "strandlog topic describe TOPIC shows the start and end offsets. The positions +N and -N are "
     "always in range."},
    {Code::kNotLeader, "The broker that received the request is not the leader of this partition.",
     "No action is needed: clients retry at the new leader. If it persists, run strandlog health."},
    {Code::kNoLeader,
     "The partition has no leader: an election is in progress, or too few of its brokers are "
     "running.",
     "An election normally ends within a second. Otherwise strandlog health shows which brokers to "
     "start."},
    {Code::kBusy,
     "A limit was reached, such as memory, requests in flight, or producers per partition.",
     "Retry at a lower rate. The message names the limit and its setting."},
    {Code::kTimeout,
     "No response arrived in time. The request may have taken effect, or may still do so.",
     "Check whether it took effect before you retry, or wait longer: --timeout 30s."},
    {Code::kUnreachable, "No broker responded at the given addresses.",
     "Check that a broker is running (strandlog dev status), or use other addresses: -s "
     "HOST:PORT."},
    {Code::kCorruptBatch,
     "A batch arrived with an invalid checksum, record count or format. None of its records was "
     "written.",
     "Send the records again. If the error recurs, check the sender's memory and network card."},
    {Code::kTooLarge, "A record or request exceeds a size limit. It was not written.",
     "Split it, or raise max.message.bytes. The message gives the limit."},
    {Code::kUnsupported, "The other side runs a different version, or lacks a codec or feature.",
     "Compare the versions shown by strandlog version and strandlog status."},
    {Code::kConflict,
     "The object already exists, or the current state does not allow the request. Nothing was "
     "changed.",
     "The message describes the conflict."},
    {Code::kDiskFull,
     "A broker's disk is full. The broker rejects new records until space is freed.",
     "Free disk space, delete old records (strandlog topic trim) or set retention.bytes. The "
     "broker resumes automatically."},
    {Code::kIo, "The operating system reported a read or write error.",
     "The message includes the system's error. Check the kernel log for disk errors."},
    {Code::kCorruption, "Stored data failed its checksum. Brokers never serve corrupt data.",
     "No action is needed if another replica is intact: the broker repairs the data from it. See "
     "strandlog restore status."},
    {Code::kWrongIdentity,
     "The data directory or peer belongs to a different cluster or broker, or has a different "
     "format.",
     "Check data.dir, broker.id and the addresses: two brokers may have been mixed up."},
    {Code::kLocked, "Another process is using this data directory.",
     "Stop the broker first: the log commands only read the data directory of a stopped broker."},
    {Code::kBlank, "The broker is not initialized: it does not belong to a cluster yet.",
     "For a new cluster, run strandlog cluster init -s A,B,C once. To join an existing cluster, "
     "set the broker's seeds. A broker that has quarantined its data waits for its old cluster: "
     "do not initialize it."},
    {Code::kFaulty, "This replica is out of service because its data is corrupt.",
     "No action is needed: the cluster rebuilds it from the other replicas. See strandlog restore "
     "status."},
    {Code::kClosed, "The producer, consumer or client is already closed.",
     "Create a new one. Unacknowledged records were reported as failed."},
    {Code::kStale, "The request used an outdated term, epoch or session.",
     "Retry: the response updates the client's state."},
    {Code::kDenied,
     "The cluster did not accept this client's key, or no ACL permits the operation.",
     "Pass a key file with --key-file. An administrator can check `strandlog user list` and "
     "`strandlog acl list`."},
    {Code::kInterrupted, "The user interrupted the operation.", "No action is needed."},
    {Code::kExpired, "The record is before the start of the log: retention deleted it.",
     "Consumers resume at the start of the log automatically. To keep records longer, raise "
     "retention.ms or retention.bytes."},
    {Code::kLost, "The records are lost: no broker has a copy of them.",
     "Consumers resume after the lost records. strandlog restore plan shows which other partitions "
     "are at risk."},
    {Code::kOutOfSequence, "An earlier batch from this producer is missing from the log.",
     "The producer continues automatically with a new epoch. It has reported the failed records."},
    {Code::kFenced, "This client is fenced: a later epoch or a new owner has replaced it.",
     "For a consumer: the partition's new owner reads the uncommitted records again."},
    {Code::kUnknownProducer,
     "The partition no longer knows this producer ID: it expires after a day without records.",
     "The producer continues automatically with a new epoch."},
    {Code::kConditionFailed,
     "The key's last offset is not the expected one, so nothing was stored.",
     "Read the key again with strandlog get, and repeat the append with its offset."},
};

/// "not-found" of "error[not-found]: …"
std::string bare(const std::string& text) {
  const size_t open = text.find('[');
  if (open == std::string::npos) return text;
  return text.substr(open + 1, text.find(']') - open - 1);
}

Result<Exit> explain(Invocation& invocation) {
  const std::string wanted = invocation.positionals.empty() ? "" : bare(invocation.positionals[0]);
  Report report{.document = Json::array()};
  std::vector<std::string> names;
  for (const Explanation& one : kExplanations) {
    const std::string name(code_name(one.code));
    names.push_back(name);
    if (!wanted.empty() && wanted != name) continue;
    const int exit = static_cast<int>(exit_of(one.code));
    report.document.push_back(
        {{"code", name}, {"meaning", one.meaning}, {"next", one.next}, {"exit", exit}});
    report.names.push_back(name);
    report.table += name + " (exit code " + std::to_string(exit) + ")\n  " + one.meaning + "\n  " +
                    one.next + "\n";
  }
  if (report.names.empty()) {
    return Error{Code::kNotFound, "unknown error code \"" + printable(wanted) + "\"" +
                                      did_you_mean(wanted, names) +
                                      "\n  list all codes: strandlog explain"};
  }
  invocation.print(report);
  return Exit::kDone;
}

}  // namespace

std::vector<Command> explain_commands() {
  return {{.path = "explain",
           .summary = "explain an error code and what to do about it",
           .positionals = {{.name = "CODE",
                            .help = "the name shown in error[CODE] (default: all codes)",
                            .required = false}},
           .examples = {"strandlog explain no-leader", "strandlog explain"},
           .json = R"([{"code","meaning","next","exit"},…])",
           .exits = {{Exit::kNotFound, "no such error code"}},
           .handler = explain}};
}

}  // namespace strandlog::tools
