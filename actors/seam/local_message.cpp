// Part of the seam: what troupe/detail/local_message.hpp needs of the library.
#include "actors/support/spare_blocks.hpp"
#include "troupe/compat.hpp"

#ifndef TROUPE_CAF_1

#include <caf/detail/pretty_type_name.hpp>

#include <memory>

namespace troupe::local_messages {

namespace {

/// The content of a `caf::message`. It owns its value.
class message_content final : public single_value<caf::detail::message_data> {
public:
  using single_value::single_value;
  message_content(const message_content&) = delete;
  message_content& operator=(const message_content&) = delete;
  ~message_content() override { type_->destroy(value_); }

  using single_value::copy;
  [[nodiscard]] message_content* copy() const override { return new message_content{*type_, type_->copy(value_)}; }
};

/// CAF copies a shared message value by value before a handler changes it.
class copied_value final : public caf::type_erased_value {
public:
  copied_value(const value_type& type, const void* value) : content_{type, type.copy(value)} {}

  [[nodiscard]] caf::rtti_pair type() const override { return content_.type(0); }
  [[nodiscard]] const void* get() const override { return content_.get(0); }
  void* get_mutable() override { return content_.get_mutable(0); }
  [[nodiscard]] std::string stringify() const override { return content_.stringify(0); }
  [[nodiscard]] caf::type_erased_value_ptr copy() const override { return content_.copy(0); }
  caf::error load(caf::deserializer& source) override { return content_.load(0, source); }
  caf::error save(caf::serializer& sink) const override { return content_.save(0, sink); }

private:
  message_content content_;
};

caf::message message_owning(const value_type& type, void* value) {
  return caf::message{caf::detail::message_data::cow_ptr{caf::make_counted<message_content>(type, value)}};
}

} // namespace

template <class Base>
std::size_t single_value<Base>::size() const noexcept {
  return 1;
}

template <class Base>
std::uint32_t single_value<Base>::type_token() const noexcept {
  return caf::make_type_token<value_type>(); // All types but CAF's own have the same token.
}

template <class Base>
caf::rtti_pair single_value<Base>::type(std::size_t) const noexcept {
  return {0, type_->id};
}

template <class Base>
const void* single_value<Base>::get(std::size_t) const noexcept {
  return value_;
}

template <class Base>
void* single_value<Base>::get_mutable(std::size_t) {
  return value_;
}

template <class Base>
std::string single_value<Base>::stringify(std::size_t) const {
  return caf::detail::pretty_type_name(*type_->id);
}

template <class Base>
caf::type_erased_value_ptr single_value<Base>::copy(std::size_t) const {
  return std::make_unique<copied_value>(*type_, value_);
}

template <class Base>
caf::error single_value<Base>::load(std::size_t, caf::deserializer&) {
  return {};
}

template <class Base>
caf::error single_value<Base>::save(std::size_t, caf::serializer&) const {
  return {};
}

template class single_value<caf::type_erased_tuple>;

void* element::operator new(std::size_t bytes) {
  return spare_blocks::allocate(bytes);
}

void element::operator delete(void* memory, std::size_t bytes) {
  spare_blocks::free(memory, bytes);
}

element::element(caf::strong_actor_ptr&& from, caf::message_id id, forwarding_stack&& next, const value_type& type,
                 void* value)
    : mailbox_element{std::move(from), id, std::move(next)}, type_{&type}, content_{type, value} {}

element::~element() = default;

caf::type_erased_tuple& element::content() {
  return content_;
}

const caf::type_erased_tuple& element::content() const {
  return content_;
}

caf::message element::move_content_to_message() {
  return message_owning(*type_, type_->move(content_.get_mutable(0)));
}

caf::message element::copy_content_to_message() const {
  return message_owning(*type_, type_->copy(content_.get(0)));
}

std::string handler_name(const caf::uniform_type_info_map& types, const std::type_info& message) {
  // Both literals must equal those of CAF's `typed_mpi_access` and `mpi_field_access`. CAF compares these texts when
  // a client asks for a published actor, and that client may have built them with CAF's own code.
  auto name = types.portable_name(0, &message);
  if (name == types.default_type_name())
    name = std::string{"<invalid-type[typeid "} + message.name() + "]>";
  return "caf::replies_to<" + name + ">::with<void>";
}

} // namespace troupe::local_messages

#endif
