/// \file
/// The reply to FUNCTION STATS. The store writes it, or the node while a script runs.
#pragma once

#include "app/protocol/reply_writer.hpp"
#include "app/protocol/words.hpp"
#include "troupe/types.hpp"

#include <cstdint>
#include <string>
#include <string_view>

namespace troupe::commands {

/// Returns the label for `evaluation_watch`: a function's name, and the first 32 words of its call.
/// Each is cut after 128 bytes.
[[nodiscard]] std::string function_label(std::string_view name, command_words call);

/// Writes the reply. `label` and `age` are those of the running function, if there is one.
void write_function_statistics(reply_writer& reply, std::uint64_t libraries, std::uint64_t functions,
                               std::string_view label = {}, duration age = {});

} // namespace troupe::commands
