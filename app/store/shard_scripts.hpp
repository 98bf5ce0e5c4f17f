/// \file
/// Scripts in a sharded cluster. Group 0 has their code and the users, and a shard has neither. So the asking node
/// attaches both to its request, and only the effects reach the log. All parts are arguments of kv/command.hpp:
///
///     request   `code_of_attached` | slot as u64 | the user's rules | { code } as one argument | an `opcode::request`
///     code      `s`, a digest and its source; or `l` and a library's row
///     query     opcode::script_code | `s` and a digest, or `f` and a function's name
///     answer    its code; empty if there is none
///
/// From feature level 3 on, group 0 also knows which scripts have completed in any shard:
///
///     query     `c` and a digest. The code of a script that has completed then begins with `c` instead of `s`
///     code      `e` instead of `s` for an EVAL whose source group 0 lacks
///     answer    of a shard: `completed_mark` | { step `m` or `f` of effects.hpp } as one argument | the rest
///     entry     opcode::script_code | an empty argument | { done }
///     done      `e`, a digest and its source; or `m` and a digest; or `f`, a library's digest and a function's name
#pragma once

#include "app/kv/script_catalog.hpp"
#include "app/protocol/slots.hpp"

namespace troupe::commands {

/// No opcode has this value.
inline constexpr char code_of_attached = 30;

/// Begins a shard's answer if scripts have completed whose attached code was not marked so.
inline constexpr std::string_view completed_mark = "?completed";

struct script_attachment {
  slot_number slot = 0; ///< The scripts may use no other.
  std::string_view rules;
  kv::script_catalog catalog = {};
  std::string_view codes = {}; ///< As they were attached.
};

/// `codes` are arguments. The request follows.
void append_attachment(std::string& out, slot_number slot, std::string_view rules, std::string_view codes);
/// Removes the attachment from the front of `content`. Without `with_code` its catalog stays empty.
[[nodiscard]] std::optional<script_attachment> take_attachment(std::string_view& content, bool with_code);

/// `name` is the query's argument. Appends the answer.
void find_script_code(const kv::script_catalog& catalog, std::string_view name, std::string& out);

/// Removes the completed scripts from the answer to `request`. Returns their entry for group 0; empty without the mark.
[[nodiscard]] std::string take_completions(std::string_view& answer, std::string_view request);
/// Executes the completions of such an entry.
void note_completions(kv::script_catalog& catalog, std::string_view completions);

} // namespace troupe::commands
