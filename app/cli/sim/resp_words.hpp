/// \file
/// What a simulated Redis client says for an operation of the key-value store, and how the operation is known again.
#pragma once

#include "troupe/dice.hpp"
#include "troupe/types.hpp"

#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace troupe {

/// Redis commands, word by word, that ask for what `content` (app/kv/command.hpp) asks of the store: one, or those of a
/// transaction, of which the last is answered with what the store says. The operation's number stands in front of the
/// first key, `17:k1`: so it travels through parser and connection to the peer. Where Redis has several ways to say
/// something, chance picks one.
[[nodiscard]] std::vector<std::vector<std::string>> redis_words(operation_id id, std::string_view content,
                                                                dice& chance);

/// The words as bytes on a connection: an array of bulk strings, or, by chance and if they are plain, an inline
/// command.
[[nodiscard]] std::string redis_bytes(const std::vector<std::string>& words, dice& chance);

/// Takes the number off the key of a command for the store again. Nothing if there is none.
[[nodiscard]] std::optional<std::pair<operation_id, std::string>> without_number(std::string_view content);

/// Gives a query the time at which `as`, the same query, was asked, if it has one.
void set_time(std::string& query, std::string_view as);

} // namespace troupe
