/// \file
/// Describes the types that an `inspect` passes, so that a snapshot or a message is never read as other types.
#pragma once

#include "troupe/detail/inspection.hpp"
#include "troupe/entry.hpp"

#include <caf/allowed_unsafe_message_type.hpp>

#include <memory>
#include <typeindex>

namespace troupe::typed_parts {

[[noreturn]] void throw_unmovable(const std::type_info& outer, const std::type_info& part);

/// Follows the cases of `inspector::value`. It sees no names, and one sort of container.
/// To an `inspect`, it looks like loading empty values.
/// Snapshots and data directories store checksums of its text, so that text must never change.
class layout_inspector : public object_form<layout_inspector, false> {
public:
  using result_type = caf::error;
  static constexpr bool reads_state = false;
  static constexpr bool writes_state = true;

  /// Returns a checksum for each field of `State` at the top level.
  template <class State>
  [[nodiscard]] static std::vector<std::uint64_t> of() {
    layout_inspector self;
    self.describe<State>();
    return self.fields_;
  }

  /// Returns one checksum for all of `Message`. It ignores how structs group the fields, as the bytes do.
  template <class Message>
  [[nodiscard]] static std::uint64_t of_message() {
    layout_inspector self;
    self.is_flat_ = true;
    self.describe<Message>();
    return crc32c(self.text_);
  }

  /// Returns whether CAF sends `T` without some of its fields, because of `CAF_ALLOW_UNSAFE_MESSAGE_TYPE`.
  template <class T>
  [[nodiscard]] static bool has_unsafe_part() {
    layout_inspector self;
    self.note_unsafe<T>();
    self.describe<T>();
    return self.has_unsafe_part_;
  }

  /// Throws `std::invalid_argument` if `T` holds a type that another version of CAF would store differently.
  template <class T>
  static void require_movable() {
    if constexpr (!std::is_void_v<T>) {
      layout_inspector self;
      self.describe<T>();
      if (self.type_of_caf_ != nullptr)
        throw_unmovable(typeid(T), *self.type_of_caf_);
    }
  }

  template <class... Ts>
  caf::error operator()(Ts&&... fields) {
    (argument(fields), ...);
    return {};
  }

  bool value(auto& x) { return argument(x), true; }

private:
  /// CAF skips an unsafe type everywhere but directly in a container or a pair.
  template <class T>
  void note_unsafe() {
    if constexpr (caf::allowed_unsafe_message_type<std::remove_cvref_t<T>>::value && !std::is_empty_v<T>)
      has_unsafe_part_ = true;
  }

  template <class T>
  void argument([[maybe_unused]] T& x) {
    if constexpr (std::is_scalar_v<T> && !std::is_const_v<T>)
      x = {};
    if constexpr (is_instance<std::remove_const_t<T>, named_field>) {
      argument(x.value);
    } else if constexpr (!is_no_field<std::remove_const_t<T>>) {
      const auto begin = text_.size();
      note_unsafe<T>();
      if constexpr (!std::is_const_v<T> && !std::is_arithmetic_v<T> && has_inspect<T, inspector<true>>)
        describe_struct<T>(is_flat_ ? std::addressof(x) : nullptr); // A proxy is of use only as it was passed.
      else
        describe<std::remove_const_t<T>>();
      if (open_.size() == 1)
        fields_.push_back(crc32c(std::string_view{text_}.substr(begin)));
    }
  }

  template <class... Ts>
  void enclose(const std::string& kind) {
    const bool is_shown = !is_flat_ || !kind.empty();
    text_ += is_shown ? kind + '(' : "";
    ((describe<std::remove_cvref_t<Ts>>(), text_ += is_flat_ && is_shown ? "," : ""), ...);
    text_ += is_shown ? ")" : "";
  }

  template <template <class...> class List, class... Ts>
  void enclose_parts(const std::string& kind, std::type_identity<List<Ts...>>) {
    if constexpr (!is_instance<List<Ts...>, std::pair>)
      (note_unsafe<Ts>(), ...);
    enclose<Ts...>(kind);
  }

  template <class T>
  void describe() {
    if constexpr (!seam::stores_types_of_caf && (std::is_enum_v<T> || has_inspect<T, inspector<true>>))
      if (!std::is_empty_v<T> && type_of_caf_ == nullptr && std::string_view{typeid(T).name()}.starts_with("N3caf"))
        type_of_caf_ = &typeid(T);
    if constexpr (std::is_arithmetic_v<T>) // The sign is left out, because that of `char` differs between machines.
      text_ += {std::is_floating_point_v<T> ? 'f' : 'i', static_cast<char>('0' + sizeof(T))};
    else if constexpr (has_inspect<T, inspector<true>>)
      describe_struct<T>();
    else if constexpr (std::is_enum_v<T>)
      describe<std::underlying_type_t<T>>();
    else if constexpr (is_instance<T, std::chrono::duration> || is_instance<T, std::chrono::time_point>)
      enclose<typename T::rep>(std::to_string(T::period::num) + '/' + std::to_string(T::period::den));
    else if constexpr (is_instance<T, std::optional> || is_instance<T, std::variant>)
      enclose_parts(is_instance<T, std::optional> ? "?" : "|", std::type_identity<T>{});
    else if constexpr (is_instance<T, std::pair> || is_instance<T, std::tuple>)
      enclose_parts("", std::type_identity<T>{});
    else if constexpr (std::is_array_v<T>)
      enclose<std::remove_extent_t<T>>(std::to_string(std::extent_v<T>));
    else if constexpr (std::ranges::sized_range<T> && requires { std::tuple_size<T>::value; })
      enclose<std::ranges::range_value_t<T>>(std::to_string(std::tuple_size_v<T>));
    else if constexpr (std::ranges::sized_range<T>)
      describe_once<T>([this] { this->template enclose<std::ranges::range_value_t<T>>("*"); });
    else
      enclose<>("");
  }

  /// Unless it is `given`, a field without a default constructor stays undescribed.
  template <class T>
  void describe_struct(T* given = nullptr) {
    describe_once<T>([this, given] {
      text_ += is_flat_ ? "" : "(";
      try {
        if constexpr (requires { inspect(*this, *given); })
          if (given != nullptr)
            static_cast<void>(inspect(*this, *given));
        if constexpr (std::is_default_constructible_v<T>)
          if (given == nullptr)
            static_cast<void>(inspect(*this, *std::make_unique<T>()));
      } catch (...) {
        text_ += '!'; // Its `inspect` refuses empty values.
      }
      text_ += is_flat_ ? "" : ")";
    });
  }

  /// A type within itself appears as the distance to its outer place.
  template <class T>
  void describe_once(const auto& describe_parts) {
    if (const auto outer = std::ranges::find(open_, std::type_index{typeid(T)}); outer != open_.end()) {
      text_.append("^").append(std::to_string(open_.end() - outer));
      return;
    }
    open_.emplace_back(typeid(T));
    describe_parts();
    open_.pop_back();
  }

  std::string text_;
  std::vector<std::type_index> open_; ///< The types that are being described, the outermost first.
  std::vector<std::uint64_t> fields_;
  const std::type_info* type_of_caf_ = nullptr;
  bool has_unsafe_part_ = false;
  bool is_flat_ = false;
};

} // namespace troupe::typed_parts
