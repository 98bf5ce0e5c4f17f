/// \file
/// Finds the names of the fields in a layout. A start compares their places with those that its directory records.
#pragma once

#include "troupe/detail/aggregate.hpp"

#include <cstdint>
#include <string>
#include <string_view>
#include <typeinfo>
#include <vector>

namespace troupe::typed_parts {

/// A field has two of these. One name is its path, such as `accounts.owed`.
/// The other, such as `owed@2:5`, has the depth and place of its struct. So that name outlasts a renamed outer field.
struct named_place {
  /// It precedes the name of a member that an `inspect` omits or converts. Such a member has no place.
  static constexpr char not_passed = '!';

  std::string name;
  std::uint32_t place = 0; ///< Where the field begins in the layout's text, which depends on no compiler.
  bool is_of_plain_struct = false;
};

/// The names of a state or a message.
struct field_names {
  std::vector<std::uint64_t> layout; ///< Only the places of equal layouts can be compared.
  std::vector<named_place> places;
};

struct data_member {
  const void* address;
  const std::type_info* type;
  std::string name;
  bool is_passed = false;
};

/// Appends the members of `x`, and those of the aggregates among them, such as `origin` and `origin.x`.
template <class T>
void list_members([[maybe_unused]] const T& x, [[maybe_unused]] const std::string& prefix,
                  [[maybe_unused]] std::vector<data_member>& all) {
  if constexpr (has_listed_members<T>)
    typed_parts::with_members(x, [&]<class... Ms>(const Ms&... each) {
      std::size_t at = 0;
      const auto add = [&]<class Member>(const Member& one) {
        if (member_names<T>[at++].empty())
          return;
        const auto name = prefix + std::string{member_names<T>[at - 1]};
        all.push_back({std::addressof(one), &typeid(Member), name});
        typed_parts::list_members(one, name + '.', all);
      };
      (add(each), ...);
    });
}

/// Follows a `layout_inspector` through its structs and fields.
class name_finder {
public:
  void open_struct(std::size_t place, bool is_plain);
  /// Returns the list for the members of the innermost struct.
  [[nodiscard]] std::vector<data_member>& members() { return structs_.back().members; }
  /// Notes the members that were not passed.
  void close_struct();
  /// A field has the name of its member, or else its `label` from `f.field`.
  void open_field(const void* address, const std::type_info& type, std::string_view label);
  void close_field(std::size_t begin, std::size_t end);

  /// Returns the names that occur once, sorted.
  [[nodiscard]] std::vector<named_place> unique_places() const;

private:
  struct open_one {
    std::vector<data_member> members;
    std::size_t place = 0;
    bool is_plain = false;
    std::string field; ///< It is empty if the open field has no name.
  };

  /// Adds both names of the open field.
  void add_names(std::string_view prefix, std::size_t place);

  std::vector<open_one> structs_;
  std::vector<named_place> places_;
};

} // namespace troupe::typed_parts
