#include "broker/backup/remote_objects.h"

namespace strandlog::broker {

Async<std::vector<store::RemoteNode>> find_objects(BackupContext& context,
                                                   const store::RemoteLog& log,
                                                   store::NodeFilter wants) {
  for (std::vector<store::RemoteNode> nodes = log.nodes;;) {
    std::erase_if(nodes, [&](const store::RemoteNode& node) {
      return node.end.offset <= log.start || !wants(node);
    });
    if (nodes.empty() || nodes.front().level == 0) co_return nodes;
    AWAIT_ASSIGN(const store::ObjectResponse page,
                 context.send(store::download_node(log, nodes.front(), context.other_roots())));
    CO_ASSIGN(nodes, store::decode_remote_nodes(page.body));
  }
}

Async<> verify_object(BackupContext& context, const Replica& replica,
                      store::ObjectRequest download) {
  auto downloading = context.send(download);
  const Result<store::ObjectResponse> first = co_await downloading;
  if (first.ok()) co_return {};
  const auto object = store::LogObject::parse(download.url);
  if (!is_missing_or_corrupt(first.error()) || !object ||
      object->previous.index < replica.stored->start.index || object->last.index > replica.commit)
    co_return first.error();
  std::vector<Bytes> body;
  for (Index at = object->previous.index;
       at < object->last.index && total_bytes(body) <= kMaxEntryBytes;) {
    store::ReadRequest request{replica.spec.uid, at.plus(1), object->last.index};
    request.takes_rot = object->is_lost;
    AWAIT_ASSIGN(const store::ReadResult run, context.read(request));
    body.insert(body.end(), run.pieces.begin(), run.pieces.end());
    at = run.last;
  }
  join_pieces(body, 1);
  if (!download.check(body.front()).ok()) co_return first.error();  // it is from another log
  AWAIT_TRY(context.identity.check_after());
  context.reporter.tell_of(replica.spec.uid, events::kArchiveObjectMissing,
                           {kv("why", first.error().text)});
  // Only below the current archive.url; readers look there too.
  AWAIT_TRY(
      context.put(download.fallback_urls.empty() ? download.url : download.fallback_urls.front(),
                  std::move(body)));
  AWAIT_TRY(context.send(download));
  co_return {};
}

}  // namespace strandlog::broker
