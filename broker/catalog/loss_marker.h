// The body of the catalog's loss marker. It has the operator's decision, because no controller
// exists to commit that. store/format.md has the format.
#pragma once

#include <optional>
#include <string>

#include "wire/codec.h"

namespace strandlog::broker {

/// `forced` needs feature level 24.
inline std::string catalog_marker_body(wire::ArchiveUse archive,
                                       const std::optional<wire::ForcedRecovery>& forced) {
  std::string body(wire::loss_marker_body(archive));
  if (!forced) return body;
  if (body.empty()) body = "I";
  return body.append(
      wire::encode(wire::catalog::Command(wire::RestoreState{.forced = forced})).text());
}

inline std::optional<wire::ForcedRecovery> forced_recovery_in(ByteView marker_body) {
  if (marker_body.size() <= 1) return std::nullopt;
  const auto command = wire::decode_command(marker_body.subspan(1));
  const auto* state = command.ok() ? std::get_if<wire::RestoreState>(&*command) : nullptr;
  return state != nullptr ? state->forced : std::nullopt;
}

}  // namespace strandlog::broker
