/// \file
/// The state machine of a replicated actor. `replicated` runs it in a node; use it directly for the simulator.
#pragma once

#include "troupe/handler_context.hpp"
#include "troupe/state_machine.hpp"
#include "troupe/tags.hpp"

#include <caf/error.hpp>
#include <caf/expected.hpp>

#include <stdexcept>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

namespace troupe {

namespace typed_parts {

/// The first byte of an answer.
enum class reply_kind : char { value, error, unknown_read };

/// Appends an answer that holds a handler's error: its code, its category, and its context as text.
void save_error(const caf::error& error, std::string& out);
/// Returns the error in an answer that holds no value.
[[nodiscard]] caf::error load_error(std::string_view answer);
[[noreturn]] void throw_unknown_tag(const command& what);
[[noreturn]] void throw_unreadable(const std::string& what, const std::exception& why);

template <class Result>
struct reply_in {
  using type = Result;
};
template <class Reply>
struct reply_in<caf::expected<Reply>> {
  using type = Reply;
};

/// How `State` handles `Message`.
template <class State, class Message>
struct handler {
  using context = handler_context<State>;

  static constexpr bool is_read = requires(const State& state, Message message) { state.handle(std::move(message)); }
  || requires(const State& state, Message message, const context& with) { state.handle(std::move(message), with); };

  static auto call(State& state, Message&& message, context& given) {
    std::conditional_t<is_read, const State&, State&> self = state;
    [[maybe_unused]] std::conditional_t<is_read, const context&, context&> with = given;
    if constexpr (requires { self.handle(std::move(message), with); })
      return self.handle(std::move(message), with);
    else if constexpr (requires { self.handle(std::move(message)); })
      return self.handle(std::move(message));
    else
      static_assert(!sizeof(Message*),
                    "troupe: a message type has no handler. Add `reply handle(const message&)` to the state");
  }

  using result = decltype(call(std::declval<State&>(), std::declval<Message>(), std::declval<context&>()));
  using reply = typename reply_in<result>::type;
};

} // namespace typed_parts

/// Runs the handlers of `State`; see replicated.hpp. Snapshots and the state hash cover what its `inspect` names.
template <class State>
class replicated_machine final : public state_machine {
  static_assert(
      requires { typename State::messages; },
      "troupe: the state lists no messages. Add `using messages = troupe::tags<troupe::tag<\"name\", type>>`");
  using messages = typename State::messages;
  using logged = decltype(typed_parts::joined(messages{}, typename typed_parts::timers_of<State>::type{}));
  using effects = typename typed_parts::effects_of<State>::type;
  static_assert(typed_parts::check_tags<logged>() && typed_parts::check_tags<effects>());

public:
  /// The type of the reply to `Message`. It may be `void`.
  template <class Message>
  using reply_to = typename typed_parts::handler<State, Message>::reply;

  /// `operation::query` if the handler of `Message` is const.
  template <class Message>
  static constexpr operation operation_of =
      typed_parts::handler<State, Message>::is_read ? operation::query : operation::command;

  /// Returns a message as `apply` or `query` takes it.
  template <class Message>
  [[nodiscard]] static std::string encode(const Message& message) {
    static_assert(messages::template has<Message>, "troupe: this type is not among the state's `messages`");
    std::string content;
    messages::save(message, content, operation_of<Message>);
    return content;
  }

  /// Returns the reply or error in the answer to a `Message`. Throws `std::runtime_error` if it is neither.
  template <class Message>
  [[nodiscard]] static caf::expected<reply_to<Message>> decode_reply(std::string_view answer) {
    if (!answer.starts_with(static_cast<char>(typed_parts::reply_kind::value)))
      return typed_parts::load_error(answer);
    if constexpr (std::is_void_v<reply_to<Message>>)
      return caf::unit;
    else
      return typed_parts::load_value<reply_to<Message>>(answer.substr(1));
  }

  /// Calls `then` with the message in an effect. Throws `std::runtime_error` if it is none of `State::effects`.
  template <class Then>
  static void decode_effect(const effect& one, const Then& then) {
    const auto parts = typed_parts::split_tag(one.content.view());
    if (!effects::find(parts.tag,
                       [&]<class Tag>(Tag) { then(typed_parts::load_value<typename Tag::type>(parts.fields)); }))
      throw std::runtime_error{"this program does not know the effect's tag \"" + std::string{parts.tag} + '"'};
  }

  /// Only for the thread that calls the state machine.
  [[nodiscard]] const State& state() const { return state_; }

  std::size_t apply(std::span<const command> commands, answer_list& answers) override {
    std::size_t done = 0;
    do
      apply_one(commands[done], answers);
    while (++done < commands.size() && !answers.is_full());
    return done;
  }

  // A read that this program does not know changes nothing. So it fails, and the node goes on.
  void query(std::string_view content, answer_list& answers) override {
    const auto parts = typed_parts::split_tag(content);
    messages::find(parts.tag, [&]<class Tag>(Tag) {
      using message_type = typename Tag::type;
      if constexpr (operation_of<message_type> == operation::query) {
        if (auto message = try_to_load<message_type>(parts.fields))
          run(*std::move(message), answers.bytes);
      }
    });
    if (answers.bytes.size() == (answers.ends.empty() ? 0 : answers.ends.back()))
      answers.bytes.push_back(static_cast<char>(typed_parts::reply_kind::unknown_read));
    answers.end_answer();
  }

  std::unique_ptr<state_view> save() override { return view_of(saved()); }

  void load(chunk_source& chunks) override {
    const auto bytes = read_all(chunks);
    try {
      state_ = typed_parts::load_value<State>(bytes, true);
    } catch (const std::runtime_error& failure) {
      typed_parts::throw_unreadable("the snapshot's state", failure);
    }
  }

  [[nodiscard]] std::optional<std::uint64_t> state_hash() const override {
    const auto bytes = saved();
    return std::uint64_t{bytes.size()} << 32 | crc32c(bytes);
  }

  [[nodiscard]] agenda* effects_and_timers() override { return &agenda_; }

private:
  void apply_one(const command& one, answer_list& answers) {
    const auto parts = typed_parts::split_tag(one.content);
    if (parts.is_read) // It was logged to stay behind its sender's commands.
      return one.is_awaited ? query(one.content, answers) : answers.end_answer();
    const auto execute = [&]<class Tag>(Tag) { run(load_command<typename Tag::type>(one, parts), answers.bytes); };
    if (!logged::find(parts.tag, execute))
      typed_parts::throw_unknown_tag(one);
    answers.end_answer();
  }

  template <class Message>
  void run(Message message, std::string& answer) {
    using handler = typed_parts::handler<State, Message>;
    handler_context<State> context{agenda_};
    const auto call = [&] { return handler::call(state_, std::move(message), context); };
    if constexpr (std::is_void_v<typename handler::result>) {
      call();
      add_reply(answer);
    } else if constexpr (!typed_parts::is_instance<typename handler::result, caf::expected>) {
      add_reply(answer, call());
    } else if (const auto result = call(); !result) {
      typed_parts::save_error(result.error(), answer);
    } else if constexpr (std::is_void_v<typename handler::reply>) {
      add_reply(answer);
    } else {
      add_reply(answer, *result);
    }
  }

  static void add_reply(std::string& answer, const auto&... reply) {
    answer.push_back(static_cast<char>(typed_parts::reply_kind::value));
    (typed_parts::save_value(reply, answer), ...);
  }

  template <class Message>
  static Message load_command(const command& one, const typed_parts::tagged_bytes& parts) try {
    return typed_parts::load_value<Message>(parts.fields);
  } catch (const std::runtime_error& failure) {
    typed_parts::throw_unreadable(
        "the \"" + std::string{parts.tag} + "\" of entry " + std::to_string(one.index.value()), failure);
  }

  template <class Message>
  static std::optional<Message> try_to_load(std::string_view fields) try {
    return typed_parts::load_value<Message>(fields);
  } catch (const std::runtime_error&) {
    return std::nullopt;
  }

  [[nodiscard]] std::string saved() const {
    std::string bytes;
    typed_parts::save_value(state_, bytes);
    return bytes;
  }

  State state_{};
  agenda agenda_;
};

} // namespace troupe
