// Labels: what a data directory says of itself, in FORMAT and twice in identity. One of the three
// that is damaged or gone is made anew from the others.
#pragma once

#include <optional>
#include <string>

#include "store/directory/data_directory.h"

namespace strandlog::store {

/// False when FORMAT is absent. Where an identity is whole, a damaged one counts. Else kUnsupported
/// of a newer version, kWrongIdentity of another program's, kCorruption, kDenied or kIo.
Result<bool> has_format(const std::string& path);
/// kCorruption when neither of the two is whole. Where they name different brokers, the second
/// counts if it is the one that is `meant`: the first came from another directory. Where they name
/// different stores of one broker, the journal tells.
Result<Identity> read_identity(const std::string& path, std::optional<BrokerId> meant = {});
Result<void> write_identity(const std::string& path, const Identity& identity);
/// Comes last when formatting: where it is, everything else is too.
Result<void> write_format(const std::string& path, uint32_t version);
/// The first version if FORMAT is absent or corrupt.
uint32_t read_format_version(const std::string& path);
/// Writes what is not as it should be. A full disk may do without.
Result<void> mend_labels(const std::string& path, const Identity& identity);

}  // namespace strandlog::store
