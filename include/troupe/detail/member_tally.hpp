/// \file
/// Counts the data members that one `inspect` passes. member_audit.hpp runs that `inspect`.
#pragma once

#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

namespace troupe::typed_parts {

/// What all runs of one `inspect` have passed. Each run has its own sample of the type.
class member_tally {
public:
  /// With `watches_bytes`, an `inspect` that changes the object outside of its calls may set other members.
  void begin_run(const void* object, std::size_t size, bool watches_bytes);
  /// Notes whether the `inspect` itself has changed the object. It runs before each call, and at the end of a run.
  void compare_bytes();

  /// Notes the end of a call of the inspector. The `number` 0 stands for an unknown call.
  void note_call(int number);
  /// A field has no `members` if they cannot be counted.
  void note_field(const void* field, std::size_t size, std::optional<std::size_t> members);
  void note_omitted(std::initializer_list<std::optional<std::size_t>> members);
  void note_load_callback() { has_load_callback_ = true; }
  /// Notes a field whose loaded value reaches no member.
  void note_copy() { has_copy_ = true; }
  void note_unclear() { is_unclear_ = true; }

  [[nodiscard]] bool has_copy() const { return has_copy_; }
  /// Returns whether the field lies in the object of this run.
  [[nodiscard]] bool is_inside(const void* field) const { return offset_of(field) < object_.size(); }
  /// Returns whether a part of that field was passed by itself, too.
  [[nodiscard]] bool has_part_of(const void* field, std::size_t size) const;
  /// Returns whether the `inspect` sets members itself, or has a local variable or a load callback that may.
  [[nodiscard]] bool may_set_others() const { return has_set_members_ || outside_ > 0 || has_load_callback_; }
  /// Returns how many members were passed or omitted on purpose. Returns nothing if the `inspect` may set others.
  [[nodiscard]] std::optional<std::size_t> count(int calls_in_source) const;

private:
  [[nodiscard]] std::size_t offset_of(const void* field) const {
    return reinterpret_cast<std::uintptr_t>(field) - reinterpret_cast<std::uintptr_t>(object_.data());
  }

  std::string_view object_;
  std::optional<std::string> watched_bytes_;
  std::map<std::pair<std::size_t, std::size_t>, std::size_t> members_; ///< By the offset and size of their field.
  std::set<int> calls_;
  std::size_t outside_ = 0;            ///< The members of this run's local variables, proxies and getters.
  std::optional<std::size_t> omitted_; ///< It is set if this run has called `omit`.
  bool has_load_callback_ = false;
  bool has_copy_ = false;
  bool has_set_members_ = false;
  bool is_unclear_ = false;
};

} // namespace troupe::typed_parts
