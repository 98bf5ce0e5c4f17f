/// \file
/// Loads the keys of the next commands into the processor's cache, before the commands are executed.
#pragma once

#include "app/kv/databases.hpp"

#include <string_view>

namespace troupe::commands {

/// Adds the key that an entry or query will probably look up: its first argument. Takes any bytes. A wrong guess only
/// costs time.
void add_likely_key(kv::trie_prefetch& to, const kv::databases& all, std::string_view content);

} // namespace troupe::commands
