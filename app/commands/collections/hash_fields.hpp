/// \file
/// What the handlers of hashes share.
#pragma once

#include "app/commands/call.hpp"
#include "app/kv/values.hpp"

namespace troupe::commands {

/// Removes those of a write's fields that are due, so that it meets no such field. Every `step`th word is a field.
/// Returns the hash at argument 1, as `call::find` does.
const kv::hash_value* drop_due_fields(call& c, command_words words, std::size_t step = 1);

/// Sets the fields and values in `pairs`. Without `deadline` they keep theirs. Returns how many fields are new.
std::int64_t put_fields(const call& c, kv::opened<kv::hash_value>& hash, command_words pairs,
                        std::optional<std::int64_t> deadline);

/// Removes fields of the hash at argument 1. Returns how many were there.
std::int64_t erase_fields(call& c, command_words fields);

} // namespace troupe::commands
