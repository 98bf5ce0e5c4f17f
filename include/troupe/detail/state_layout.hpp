/// \file
/// Describes the types that an `inspect` passes, so that a snapshot or a message is never read as other types.
#pragma once

#include "troupe/detail/field_names.hpp"
#include "troupe/detail/inspection.hpp"
#include "troupe/entry.hpp"

#include <caf/allowed_unsafe_message_type.hpp>

#include <memory>
#include <typeindex>

namespace troupe::typed_parts {

/// Why a type that compiles cannot be stored. These occur only with CAF 1.1.
enum class type_flaw : std::uint8_t {
  enum_of_caf,        ///< Its numbers differ between the versions of CAF.
  more_than_elements, ///< A container's elements do not restore all that its specialization passes.
};

[[noreturn]] void throw_unstorable(const std::type_info& outer, const std::type_info& part, type_flaw why);

template <class T>
concept has_fields = has_inspect<T, inspector<true>> || may_be_plain<T>;

/// As a concept, it does not look for the `inspect` of a const object.
template <class T>
concept is_mutable_struct = !std::is_const_v<T> && !std::is_arithmetic_v<T> && has_fields<T>;

/// Follows the cases of `inspector::value`. Its text has no names, and one sort of container.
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

  /// Returns the names in the layout of a state, or with `is_message` in that of a message.
  template <class T>
  [[nodiscard]] static field_names names_of(bool is_message) {
    layout_inspector self;
    self.is_flat_ = is_message;
    const auto& finder = self.names_.emplace();
    self.describe<T>();
    if (is_message)
      self.fields_ = {crc32c(self.text_)};
    return {self.fields_, finder.unique_places()};
  }

  /// Returns whether CAF sends `T` without some of its fields, because of `CAF_ALLOW_UNSAFE_MESSAGE_TYPE`.
  template <class T>
  [[nodiscard]] static bool has_unsafe_part() {
    layout_inspector self;
    self.note_unsafe<T>();
    self.describe<T>();
    return self.has_unsafe_part_;
  }

  /// Throws `std::invalid_argument` if `T` holds a type with a `type_flaw`.
  template <class T>
  static void require_storable() {
    if constexpr (!std::is_void_v<T>) {
      layout_inspector self;
      self.seeks_flaws_ = true;
      self.describe<T>();
      if (self.flawed_type_ != nullptr)
        throw_unstorable(typeid(T), *self.flawed_type_, self.flaw_);
    }
  }

  template <class... Ts>
  caf::error operator()(Ts&&... fields) {
    (argument(fields), ...);
    return {};
  }

  bool value(auto&& x) { return argument(x), true; }

  /// A sequence by hand gets one element, and so the text of a container.
  bool begin_sequence(std::size_t& count) {
    count = 1;
    sequences_.push_back(text_.size());
    text_ += "*(";
    return true;
  }
  bool end_sequence() {
    text_ += is_flat_ ? ",)" : ")";
    if (!sequences_.empty()) {
      const auto begin = sequences_.back();
      sequences_.pop_back();
      note_field(begin);
    }
    return true;
  }

private:
  void note_field(std::size_t begin) {
    if (open_.size() == 1 && sequences_.empty())
      fields_.push_back(crc32c(std::string_view{text_}.substr(begin)));
  }

  void note_flaw(const std::type_info& type, type_flaw why) {
    if (flawed_type_ == nullptr) {
      flawed_type_ = &type;
      flaw_ = why;
    }
  }

  /// A load begins with `initial`, if that is given.
  template <class T>
  void check_access([[maybe_unused]] const T* initial) {
    if constexpr (requires { requires is_range_with_access<T, inspector<true>> && !has_inspect<T, inspector<true>>; })
      if (seeks_flaws_ && !range_access<inspector>::comes_back(initial))
        note_flaw(typeid(T), type_flaw::more_than_elements);
  }

  /// CAF skips an unsafe type everywhere but directly in a container or a pair.
  template <class T>
  void note_unsafe() {
    if constexpr (caf::allowed_unsafe_message_type<std::remove_cvref_t<T>>::value && !std::is_empty_v<T>)
      has_unsafe_part_ = true;
  }

  template <class T>
  void argument([[maybe_unused]] T& x, [[maybe_unused]] std::string_view label = {}) {
    if constexpr (std::is_scalar_v<T> && !std::is_const_v<T>)
      x = {};
    if constexpr (is_instance<std::remove_const_t<T>, named_field>) {
      argument(x.value, x.name);
    } else if constexpr (!is_no_field<std::remove_const_t<T>>) {
      const auto begin = text_.size();
      note_unsafe<T>();
      // A proxy is of use only as it was passed. So is a struct without a default constructor.
      [[maybe_unused]] const bool needs_object = is_flat_ || (seeks_flaws_ && !std::is_default_constructible_v<T>);
      if constexpr (is_mutable_struct<T>)
        with_name(x, label, [&] { describe_struct<T>(needs_object ? std::addressof(x) : nullptr); });
      else if constexpr (is_instance<std::remove_const_t<T>, std::tuple> && !is_temporary<std::remove_const_t<T>>)
        std::apply([this](auto&... each) { this->describe_tied(each...); }, x);
      else
        with_name(x, label, [&] { describe<std::remove_const_t<T>>(std::addressof(x)); });
      note_field(begin);
    }
  }

  /// What `std::tie` returns has the text of a tuple, and the names of its members.
  template <class... Ts>
  void describe_tied(Ts&... each) {
    text_ += is_flat_ ? "" : "(";
    (with_name(each, {}, [this] { note_unsafe<Ts&>(), describe<std::remove_cv_t<Ts>>(); }), ...);
    text_ += is_flat_ ? "" : ")";
  }

  template <class T>
  void with_name(T& field, std::string_view label, const auto& describe_field) {
    const auto begin = text_.size();
    if (names_)
      names_->open_field(const_cast<std::remove_cv_t<T>*>(std::addressof(field)), typeid(T), label);
    describe_field();
    if (names_)
      names_->close_field(begin, text_.size());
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
  void describe(const T* initial = nullptr) {
    if constexpr (!seam::stores_all_types && std::is_enum_v<T>)
      if (std::string_view{typeid(T).name()}.starts_with("N3caf"))
        note_flaw(typeid(T), type_flaw::enum_of_caf);
    check_access(initial);
    if constexpr (std::is_arithmetic_v<T>) // The sign is left out, because that of `char` differs between machines.
      text_ += {std::is_floating_point_v<T> ? 'f' : 'i', static_cast<char>('0' + sizeof(T))};
    else if constexpr (has_fields<T>)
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
      if constexpr (is_plain<T, inspector<true>>)
        this->with_sample(given, [this](T& x) { pass_members<inspector<true>>(*this, x); });
      else if constexpr (std::is_default_constructible_v<T> || requires { inspect(*this, *given); })
        this->with_sample(given, [this](T& x) { static_cast<void>(inspect(*this, x)); });
      text_ += is_flat_ ? "" : ")";
    });
  }

  /// Calls `pass_fields` with `given`, or else with a new `T`.
  template <class T>
  void with_sample(T* given, const auto& pass_fields) {
    auto outer_sequences = std::exchange(sequences_, {});
    if (names_)
      names_->open_struct(text_.size(), is_plain<T, inspector<true>>);
    try {
      std::unique_ptr<T> fresh;
      if constexpr (std::is_default_constructible_v<T>)
        if (given == nullptr)
          given = (fresh = std::make_unique<T>()).get();
      if (given != nullptr && names_)
        typed_parts::list_members(*given, "", names_->members());
      if (given != nullptr)
        pass_fields(*given);
    } catch (...) {
      text_ += '!'; // Its `inspect` refuses empty values.
    }
    if (names_)
      names_->close_struct();
    sequences_ = std::move(outer_sequences);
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
  std::vector<std::size_t> sequences_; ///< Where the open sequences of the present `inspect` begin in the text.
  std::optional<name_finder> names_;
  const std::type_info* flawed_type_ = nullptr;
  type_flaw flaw_{};
  bool seeks_flaws_ = false;
  bool has_unsafe_part_ = false;
  bool is_flat_ = false;
};

} // namespace troupe::typed_parts
