/// \file
/// Part of the seam for CAF 0.17. `TROUPE_LOCAL_MESSAGE` declares a CAF message that never leaves its process.
///
/// CAF compiles about a hundred functions for each message type, most of them to serialise and print it.
/// Local messages share one set of those. Programs use nothing of this header directly.
#pragma once

#include <caf/all.hpp>

#include <cstdint>
#include <string>
#include <typeinfo>
#include <utility>

/// Lets actors send `troupe::type`. Use it in the global namespace, before the first `send`.
#define TROUPE_LOCAL_MESSAGE(type)                                                                                     \
  CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::type)                                                                          \
  template <>                                                                                                          \
  inline constexpr bool troupe::local_messages::is_local<troupe::type> = true;

namespace troupe::local_messages {

template <class T>
inline constexpr bool is_local = false;

/// All that is compiled for each message type. `copy` and `move` return a new object, and `destroy` deletes one.
struct value_type {
  const std::type_info* id;
  void* (*copy)(const void*);
  void* (*move)(void*);
  void (*destroy)(void*);
};

template <class T>
struct type_of {
  static void* copy(const void* value) { return new T(*static_cast<const T*>(value)); }
  static void* move(void* value) { return new T(std::move(*static_cast<T*>(value))); }
  static void destroy(void* value) { delete static_cast<T*>(value); }
  static constexpr value_type type{&typeid(T), copy, move, destroy};
};

/// Presents one value as CAF's tuple `Base`, and does not own it. As with any unsafe type, serialising skips the value.
template <class Base>
class single_value : public Base {
public:
  single_value(const value_type& type, void* value) : type_{&type}, value_{value} {}

  using Base::copy, Base::load, Base::save, Base::stringify;
  [[nodiscard]] std::size_t size() const noexcept override;
  [[nodiscard]] std::uint32_t type_token() const noexcept override;
  [[nodiscard]] caf::rtti_pair type(std::size_t) const noexcept override;
  [[nodiscard]] const void* get(std::size_t) const noexcept override;
  [[nodiscard]] void* get_mutable(std::size_t) override;
  [[nodiscard]] std::string stringify(std::size_t) const override;
  [[nodiscard]] caf::type_erased_value_ptr copy(std::size_t) const override;
  caf::error load(std::size_t, caf::deserializer&) override;
  caf::error save(std::size_t, caf::serializer&) const override;

protected:
  const value_type* type_;
  void* value_;
};

extern template class single_value<caf::type_erased_tuple>;

/// A message in a mailbox. The derived class holds the value, so that a `send` allocates once.
class element : public caf::mailbox_element {
public:
  element(caf::strong_actor_ptr&& from, caf::message_id id, forwarding_stack&& next, const value_type& type,
          void* value);
  ~element() override;

  /// An event loop reuses the memory of the messages that it has handled.
  static void* operator new(std::size_t bytes);
  static void operator delete(void* memory, std::size_t bytes);

  caf::type_erased_tuple& content() final;
  [[nodiscard]] const caf::type_erased_tuple& content() const final;
  caf::message move_content_to_message() final;
  [[nodiscard]] caf::message copy_content_to_message() const final;

private:
  const value_type* type_;
  single_value<caf::type_erased_tuple> content_;
};

/// Returns CAF's name of a handler that takes `message` and has no reply.
[[nodiscard]] std::string handler_name(const caf::uniform_type_info_map& types, const std::type_info& message);

} // namespace troupe::local_messages

/// `send` and `request` make this.
template <class T>
requires troupe::local_messages::is_local<T>
class caf::mailbox_element_vals<T> final : public troupe::local_messages::element {
public:
  template <class Value>
  mailbox_element_vals(strong_actor_ptr&& from, message_id id, forwarding_stack&& next, Value&& value)
      : element{std::move(from), id, std::move(next), troupe::local_messages::type_of<T>::type, &value_},
        value_(std::forward<Value>(value)) {}

private:
  T value_;
};

/// Each typed actor lists its handlers with this.
template <class T>
requires troupe::local_messages::is_local<T>
struct caf::typed_mpi_access<caf::reacts_to<T>> {
  std::string operator()(const uniform_type_info_map& types) const {
    return troupe::local_messages::handler_name(types, typeid(T));
  }
};
