/// \file
/// The sources of scripts and the libraries of functions: a part of the replicated state. It knows no Lua.
#pragma once

#include "app/kv/sequence.hpp"
#include "app/kv/trie.hpp"

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::kv {

/// The flags of a script or function. Bit `i` is `script_flag_names[i]`.
using script_flags = std::uint8_t;
inline constexpr std::array<std::string_view, 5> script_flag_names{"no-writes", "allow-oom", "allow-stale",
                                                                   "no-cluster", "allow-cross-slot-keys"};
inline constexpr script_flags no_writes = 1;
inline constexpr script_flags allow_oom = 2;

/// The hexadecimal digits of a SHA-1.
inline constexpr std::size_t digest_bytes = 40;

/// A library, as views of its row. The row has the arguments of command.hpp:
///
///     name | digest | code | { name | flags, marks, the description } per function
///
/// The marks are one byte. 1: it has a description. 2: a call of it has completed.
struct script_library {
  struct function {
    std::string_view name;
    script_flags flags = 0;
    std::optional<std::string_view> description = {};
    bool has_completed = false; ///< Some call of it has.
  };

  std::string_view name;
  std::string_view digest; ///< Of `code`.
  std::string_view code;
  std::vector<function> functions = {};

  [[nodiscard]] std::string encode() const;
  /// Returns nothing if `row` is malformed.
  [[nodiscard]] static std::optional<script_library> decode(std::string_view row);
};

/// What has put a source into the cache.
enum class source_origin : std::uint8_t { eval, script_load };

/// Views that it returns are valid until its next change.
class script_catalog {
public:
  /// The leader adds nothing beyond this size, for sources and for libraries each.
  static constexpr std::uint64_t most_bytes = std::uint64_t{64} << 20;

  /// `digest` is in lower case.
  [[nodiscard]] std::optional<std::string_view> source(std::string_view digest) const;
  /// Returns whether the script is cached, and some call of it has completed.
  [[nodiscard]] bool has_completed(std::string_view digest) const;
  /// Returns whether only EVAL has cached the script.
  [[nodiscard]] bool is_evictable(std::string_view digest) const;
  /// Returns the part of `room` that the sources of SCRIPT LOAD take.
  [[nodiscard]] std::uint64_t loaded_bytes() const { return loaded_bytes_; }
  /// Returns whether `cache` can make room for a source of that size.
  [[nodiscard]] bool has_room(std::size_t bytes, std::uint64_t room) const;
  /// Adds a source, and evicts the oldest ones of EVAL as far as `room` demands. SCRIPT LOAD keeps a known one for
  /// good. Does nothing if `digest` is malformed, or there is no room.
  void cache(std::string_view digest, std::string_view source, source_origin origin, std::uint64_t room);
  /// Adds a source without an origin, as below feature level 3. Such a one is never evicted, and takes no `room`.
  /// Returns false, and changes nothing, if `digest` is malformed or known.
  bool add_source(std::string_view digest, std::string_view source);
  /// Likewise takes a row of `view_of_sources`.
  bool add_source_row(std::string_view digest, std::string_view row);
  /// Each ignores what is not there.
  void mark_script_completed(std::string_view digest);
  void mark_function_completed(std::string_view function);
  void clear_sources();
  [[nodiscard]] std::size_t source_count() const { return sources_.size(); }
  [[nodiscard]] std::uint64_t source_bytes() const { return source_bytes_; }

  [[nodiscard]] std::optional<script_library> library(std::string_view name) const;
  /// Returns the library that has this function, whose name may be in any case.
  [[nodiscard]] std::optional<script_library> library_of(std::string_view function) const;
  /// Returns all libraries, in order of their names.
  [[nodiscard]] std::vector<script_library> libraries() const;
  /// Returns false, and changes nothing, if `row` is malformed or one of its names is taken.
  bool add_library(std::string_view row);
  /// Returns whether it was there.
  bool erase_library(std::string_view name);
  void clear_libraries();
  [[nodiscard]] std::size_t library_count() const { return libraries_.size(); }
  [[nodiscard]] std::size_t function_count() const { return functions_.size(); }
  [[nodiscard]] std::uint64_t library_bytes() const { return library_bytes_; }

  /// Returns 0 if it is empty.
  [[nodiscard]] std::uint64_t state_hash() const { return sources_.state_hash() + 3 * libraries_.state_hash(); }
  [[nodiscard]] trie_view view_of_sources() { return sources_.view(); }
  [[nodiscard]] trie_view view_of_libraries() { return libraries_.view(); }
  /// See `trie::fork`.
  [[nodiscard]] script_catalog fork(fork_kind of_kind = fork_kind::lasting);

private:
  void erase_source(std::string_view digest);

  /// By digest: one byte of flags, and the source. 1: a call has completed. 4: SCRIPT LOAD has cached it.
  /// 2: only EVAL has, and a u64 before the source says in which order.
  trie sources_;
  sequence evictable_; ///< That u64 and the digest, oldest first. It follows from `sources_`.
  trie libraries_;     ///< Rows, by name.
  trie functions_;     ///< The name of each one's library, by its own name in lower case. It follows from `libraries_`.
  std::uint64_t source_bytes_ = 0;
  std::uint64_t loaded_bytes_ = 0;    ///< The part of that with the flag 4,
  std::uint64_t evictable_bytes_ = 0; ///< and with the flag 2.
  std::uint64_t library_bytes_ = 0;
};

} // namespace troupe::kv
