// queue redrive: gives a queue its dead jobs again.
#include "tools/cli/queue/job_names.h"
#include "tools/cli/queue/letter_copier.h"

namespace strandlog::tools {
namespace {

struct Redriven {
  uint64_t returned = 0, missing = 0, failed = 0;
};

uint64_t offsets_in(const std::vector<client::JobRange>& ranges) {
  uint64_t count = 0;
  for (const client::JobRange& range : ranges)
    count += static_cast<uint64_t>(range.end - range.begin);
  return count;
}

std::vector<client::JobRange> without_jobs(const std::vector<client::JobRange>& ranges,
                                           const std::set<LetterCopier::Job>& jobs) {
  std::vector<client::JobRange> rest;
  for (client::JobRange range : ranges) {
    const auto end = jobs.lower_bound({range.where, range.end});
    for (auto job = jobs.lower_bound({range.where, range.begin}); job != end; ++job)
      rest.push_back({range.where, std::exchange(range.begin, job->second + 1), job->second});
    rest.push_back(std::move(range));
  }
  return rest;
}

Result<Redriven> redrive_chosen(const Invocation& invocation, client::Admin admin) {
  const std::vector<std::string>& words = invocation.positionals;
  std::vector<client::JobRange> jobs;
  for (const std::string& text : std::set(words.begin() + 1, words.end())) {
    ASSIGN(jobs.emplace_back(), parse_job_range(text));
  }
  ASSIGN(const auto result, lift(admin.redrive_queue(words[0], jobs)));
  const uint64_t missing = offsets_in(jobs) - result.revived, expired = offsets_in(result.expired);
  if (missing > expired) print_warning("not dead: " + counted(missing - expired, "job"));
  if (expired > 0)
    print_warning("deleted from the topic: " + counted(expired, "job") +
                  "; a redrive of the whole queue copies them from their dead letters");
  return Redriven{result.revived, missing};
}

Result<Redriven> redrive_all(const Invocation& invocation, client::Client& client,
                             client::QueueDescription queue) {
  const std::string name = queue.name, topic = queue.configs["errors.deadletterqueue.topic.name"];
  LetterCopier copier(invocation, client, std::move(queue));
  Result<void> copied = topic.empty() ? Result<void>() : copier.open(topic);
  auto revived = lift(client.admin().redrive_queue(name));
  if (!revived.ok()) return revived.error();
  if (copied.ok() && !topic.empty()) copied = copier.run(revived->expired);
  const LetterCopier::Outcome& letters = copier.outcome();
  if (!copied.ok()) {
    invocation.note("returned " + counted(revived->revived + letters.copied, "job") +
                    " before this:");
    return copied.error();
  }
  if (letters.foreign > 0)
    invocation.note("skipped " + counted(letters.foreign, "letter") +
                    " of a deleted queue with this name");
  if (letters.replaced > 0)
    invocation.note("skipped " + counted(letters.replaced, "job") + " with a newer record");
  const uint64_t gone = revived->forgotten + offsets_in(revived->expired) - letters.settled.size();
  if (gone > 0)
    print_warning("cannot return " + counted(gone, "dead job") + ": no record or letter is left");
  // Without the queue's configs, this user cannot know whether the expired jobs have letters.
  if (topic.empty()) revived->expired.clear();
  if (revived->forgotten > 0 || !revived->expired.empty())
    TRY(lift(
        client.admin().forget_expired_jobs(name, without_jobs(revived->expired, letters.failed))));
  return Redriven{revived->revived + letters.copied, gone + letters.missing.size(),
                  letters.failed.size()};
}

Result<Exit> redrive_queue(Invocation& invocation) {
  ASSIGN(auto client, invocation.connect());
  auto queue = lift(client.admin().describe_queue(invocation.positionals[0]));
  if (!queue.ok()) return explained(invocation, queue.error(), "queue list");
  ASSIGN(const Redriven done, invocation.positionals.size() > 1
                                  ? redrive_chosen(invocation, client.admin())
                                  : redrive_all(invocation, client, std::move(*queue)));
  const uint64_t left = done.missing + done.failed;
  invocation.print({.document = {{"redriven", done.returned},
                                 {"missing", done.missing},
                                 {"failed", done.failed}},
                    .table = "returned " + counted(done.returned, "job") + " to the queue" +
                             (left == 0 ? "" : ", and could not return " + std::to_string(left)) +
                             "\n"});
  return left == 0 ? Exit::kDone : Exit::kPartial;
}

}  // namespace

Command queue_redrive_command() {
  return {.path = "queue redrive",
          .summary = "make a queue's dead jobs waiting again",
          .options = {{.name = "force",
                       .type = OptionType::kBool,
                       .help = "copy jobs from their letters even to a compacted or indexed topic, "
                               "where they replace the "
                               "newer values of their keys; and skip the jobs of a deleted topic"}},
          .positionals = {{.name = "NAME", .help = "the queue"},
                          {.name = "JOB",
                           .help = "only these, as `queue jobs` names them: mail/0@7 or mail/0@7-9",
                           .required = false,
                           .repeated = true}},
          .examples = {"strandlog queue redrive mail"},
          .json = R"({"redriven","missing","failed"})",
          .exits = asking(
              {{Exit::kNotFound, "no such queue, or its dead-letter topic is deleted"},
               {Exit::kConflict, "a job must be copied to a compacted, indexed or deleted topic"},
               {Exit::kPartial, "some jobs could not be returned"}}),
          .handler = redrive_queue};
}

}  // namespace strandlog::tools
