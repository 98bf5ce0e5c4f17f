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
  static constexpr std::uint32_t not_stored = ~std::uint32_t{0};

  std::string name;
  std::uint32_t place = 0; ///< Where the field begins in the layout's text, which depends on no compiler.
};

/// The names of a state or a message.
struct field_names {
  std::vector<std::uint64_t> layout; ///< Only the places of equal layouts can be compared.
  std::vector<named_place> places;
  bool is_plain = false; ///< The outermost struct has no `inspect`.
};

struct data_member {
  const void* address;
  const std::type_info* type;
  std::string name;
};

/// Appends the members of `x`, and those of the aggregates among them, such as `origin` and `origin.x`.
template <class T>
void list_members([[maybe_unused]] const T& x, [[maybe_unused]] const std::string& prefix,
                  [[maybe_unused]] std::vector<data_member>& all) {
  if constexpr (has_listed_members<T>)
    with_members(x, [&]<class... Ms>(const Ms&... each) {
      std::size_t at = 0;
      const auto add = [&]<class Member>(const Member& one) {
        const auto name = prefix + std::string{member_names<T>[at++]};
        all.push_back({std::addressof(one), &typeid(Member), name});
        list_members(one, name + '.', all);
      };
      (add(each), ...);
    });
}

/// Follows a `layout_inspector` through its structs and fields.
class name_finder {
public:
  void open_struct(std::size_t place);
  /// Returns the list for the members of the innermost struct.
  [[nodiscard]] std::vector<data_member>& members() { return structs_.back().members; }
  /// Notes the outermost struct's members that were not passed.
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
    std::string field; ///< It is empty if the open field has no name.
  };

  std::vector<open_one> structs_;
  std::vector<named_place> places_;
};

} // namespace troupe::typed_parts
