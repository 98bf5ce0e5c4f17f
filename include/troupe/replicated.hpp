/// \file
/// A replicated actor: a plain struct whose typed requests are replicated, durable and applied once.
///
///     struct counter {
///       using messages = troupe::tags<troupe::tag<"add", add>, troupe::tag<"get", get>>;
///       std::int64_t handle(const add& m) { return value += m.amount; } // A command.
///       std::int64_t handle(const get&) const { return value; }         // A read.
///       std::int64_t value = 0;
///     };
///     template <class F> auto inspect(F& f, counter& x) { return f(x.value); }
///
///     troupe::replicated<counter> replica{system, config};
///     self->request(replica.actor(), caf::infinite, add{5}).then([](std::int64_t sum) {});
///
/// A handler returns its reply, nothing, or a `caf::expected` of either. It must be deterministic, and must not throw.
/// With a `handler_context` as its second parameter it has the time, effects, timers and monitors.
/// docs/develop/replicated-actors.md has more.
#pragma once

#include "troupe/node_port.hpp"
#include "troupe/replicated_machine.hpp"

#include <caf/all.hpp>

#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>

#ifdef CAF_ENABLE_TYPE_ID_CHECKS
/// Replaces CAF's errors about a missing type id by one for each type.
template <class Message>
requires(!caf::detail::is_complete<caf::type_id<Message>>::value && !caf::is_atom_constant<Message>::value
         && !caf::allowed_unsafe_message_type<Message>::value) struct caf::has_type_id<Message> : std::true_type {
  static_assert(!sizeof(Message*),
                "troupe: the type T of has_type_id<T> above has no CAF type id. Add this line behind T, outside any "
                "namespace: CAF_ALLOW_UNSAFE_MESSAGE_TYPE(T). For remote clients, use CAF_ADD_TYPE_ID instead");
};
#endif

namespace troupe {

/// The category of the errors with which a replicated actor refuses a request. Their code is a `refusal`.
inline constexpr caf::atom_value refusal_category = caf::atom("troupe");

/// Returns the refusal that an error stands for. Returns nothing for a handler's own errors, and for CAF's.
[[nodiscard]] inline std::optional<refusal> refusal_in(const caf::error& error) {
  if (!error || error.category() != refusal_category)
    return std::nullopt;
  return static_cast<refusal>(error.code());
}

/// Returns false if the failed request has certainly not run, and never will. Then it is safe to send it again.
[[nodiscard]] inline bool may_have_run(const caf::error& error) {
  return refusal_in(error).value_or(refusal::uncertain) == refusal::uncertain;
}

namespace typed_parts {

/// A typed request as the log takes it.
struct encoded_request {
  operation what = operation::command;
  std::string content;
  caf::message (*decode_reply)(std::string_view answer) = nullptr;
};

/// What a node's port needs to act as a typed actor.
struct typed_interface {
  /// Returns nothing for a message outside the interface.
  std::optional<encoded_request> (*encode)(const caf::type_erased_tuple& message);
  std::set<std::string> (*message_types)(const caf::actor_system& system);
};

/// Returns an error of `refusal_category`, with `cause` or else `in_words` as its context.
[[nodiscard]] caf::error error_of(refusal why, std::string_view cause = {});

/// Returns `config` with what a replicated actor needs.
[[nodiscard]] node_config for_replicated_actor(node_config config);

template <class State, class List = typename State::messages>
struct interface_of;

template <class State, class... Tags>
struct interface_of<State, tags<Tags...>> {
  using machine = replicated_machine<State>;
  using actor_type = caf::typed_actor<typename caf::replies_to<typename Tags::type>::template with<
      typename machine::template reply_to<typename Tags::type>>...>;

  template <class Message>
  static caf::message decode_reply(std::string_view answer) {
    auto reply = machine::template decode_reply<Message>(answer);
    if (!reply)
      return caf::make_message(std::move(reply.error()));
    if constexpr (std::is_void_v<typename machine::template reply_to<Message>>)
      return {};
    else
      return caf::make_message(std::move(*reply));
  }

  template <class Message>
  static bool encode_as(const caf::type_erased_tuple& message, std::optional<encoded_request>& out) {
    if (!message.match_element<Message>(0))
      return false;
    out.emplace(encoded_request{machine::template operation_of<Message>, {}, &decode_reply<Message>});
    if constexpr (std::is_empty_v<Message>) // CAF stores an atom as another type.
      out->content = machine::encode(Message{});
    else
      out->content = machine::encode(message.get_as<Message>(0));
    return true;
  }

  static std::optional<encoded_request> encode(const caf::type_erased_tuple& message) {
    std::optional<encoded_request> out;
    static_cast<void>(message.size() == 1 && (encode_as<typename Tags::type>(message, out) || ...));
    return out;
  }

  static std::set<std::string> message_types(const caf::actor_system& system) {
    return system.message_types<actor_type>();
  }

  static constexpr typed_interface table{&encode, &message_types};
};

template <class List>
struct receiver_of;
template <class... Tags>
struct receiver_of<tags<Tags...>> {
  using type = caf::typed_actor<caf::reacts_to<std::uint64_t, typename Tags::type>...>;
};

} // namespace typed_parts

/// Receives the effects of `State` as requests: an id, and a message of `State::effects`. Its reply acknowledges one.
template <class State>
using effect_receiver_of = typename typed_parts::receiver_of<typename typed_parts::effects_of<State>::type>::type;

/// A node that replicates `State`, and serves it as a typed actor. Each host of the cluster makes one.
template <class State>
class replicated : public node {
public:
  /// Has one signature for each of `State::messages`. Converts to any typed handle with fewer.
  using actor_type = typename typed_parts::interface_of<State>::actor_type;

  /// Starts the node, and throws as `node` does. `system` must outlive it. The state begins as `State{}`.
  /// It raises `config.max_feature_level` to 2, and sets an empty `config.options.wall_clock` to the system's clock.
  replicated(caf::actor_system& system, node_config config)
      : node{system, typed_parts::for_replicated_actor(std::move(config)),
             std::make_shared<replicated_machine<State>>(), typed_parts::interface_of<State>::table} {}

  /// Returns this host's handle, which may be published. The actor ends when the node stops.
  /// Each request gets its reply or an error by about `options.client_deadline`; see `may_have_run`.
  /// One sender's commands run in order unless one is refused, and its reads see them.
  [[nodiscard]] actor_type actor() const { return caf::actor_cast<actor_type>(port_of(*this)); }

  /// Sends the effects to `receiver` while this host leads: at least once, in order, and one at a time.
  /// After an error, or `options.client_deadline` without a reply, the same effect comes again with the same id.
  /// Each host needs a receiver. A later call replaces it.
  void deliver_effects(const effect_receiver_of<State>& receiver) {
    typed_parts::deliver_effects(*this, caf::actor_cast<caf::actor>(receiver), [](const effect& one) {
      caf::message request;
      replicated_machine<State>::decode_effect(
          one, [&](auto message) { request = caf::make_message(one.id, std::move(message)); });
      return request;
    });
  }

private:
  // Bytes that are no message would stop every replica.
  using node::read;
  using node::submit;
};

} // namespace troupe
