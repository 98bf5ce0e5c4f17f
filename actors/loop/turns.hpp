/// \file
/// How an actor works through its mailbox: on a loop, on CAF's scheduler and in the simulator.
/// See docs/decisions/0041-cost-of-a-message.md.
#pragma once

#include "troupe/assert.hpp"

#include <caf/all.hpp>

#include <functional>
#include <typeinfo>
#include <utility>
#include <vector>

namespace troupe {

/// Gives the CAF actor `Base` an end of its turn, and a short way from its mailbox to its frequent handlers.
template <class Base>
class with_turns : public Base {
public:
  using Base::Base;

  void initialize() override {
    Base::initialize();
    end_turn_if_due();
  }

  /// Does what CAF does, without its upkeep of streams, timeouts and the logger. Other queues are left to CAF.
  caf::resumable::resume_result resume(caf::execution_unit* unit, std::size_t most_messages) override {
    if (frequent_.empty())
      return Base::resume(unit, most_messages);
    if (!this->activate(unit))
      return caf::resumable::done;
    for (; !this->mailbox().try_block(); --most_messages) {
      if (most_messages == 0)
        return caf::resumable::resume_later;
      if (const auto count = count_waiting_messages(); count != this->mailbox().queue().total_task_size())
        return Base::resume(unit, most_messages);
      const auto result = this->reactivate(*this->get_normal_queue().take_front());
      if (result == Base::activation_result::terminated)
        return caf::resumable::done;
      TROUPE_ASSERT(result != Base::activation_result::skipped, "an actor with frequent handlers skips no message");
    }
    return caf::resumable::awaiting_message;
  }

  using Base::consume;
  caf::invoke_message_result consume(caf::mailbox_element& message) override {
    const auto result = call_frequent(message) ? caf::invoke_message_result::consumed : Base::consume(message);
    if (messages_before_end_ > 0)
      --messages_before_end_;
    else if (is_end_requested_)
      messages_before_end_ = count_waiting_messages();
    end_turn_if_due();
    return result;
  }

protected:
  /// Returns `handler`, for `make_behavior`. A plain `send` then reaches it without CAF's search and response promise.
  /// The actor must keep its behavior, and use neither `caf::skip`, `await`, `caf::after` nor streams.
  template <class Handler>
  Handler frequent(Handler handler) {
    using traits = caf::detail::get_callable_trait<Handler>;
    using message = std::decay_t<caf::detail::tl_head_t<typename traits::arg_types>>;
    static_assert(std::is_void_v<typename traits::result_type>, "a frequent handler has no reply");
    frequent_.emplace_back(&typeid(caf::mailbox_element_vals<message>),
                           [handler](void* content) { handler(*static_cast<message*>(content)); });
    return handler;
  }

  /// Has `end_turn` called once, behind the messages that have arrived by the end of the present handler.
  /// So what arrives together makes one batch, without a message to oneself. It is not called after `quit`.
  void request_end_of_turn() { is_end_requested_ = true; }
  virtual void end_turn() {}

  [[nodiscard]] bool is_end_of_turn_due() const { return is_end_requested_ && messages_before_end_ == 0; }
  void end_turn_if_due() {
    while (is_end_of_turn_due() && !this->getf(Base::is_shutting_down_flag)) {
      is_end_requested_ = false;
      end_turn();
    }
  }

private:
  [[nodiscard]] std::size_t count_waiting_messages() {
    this->mailbox().fetch_more();
    return this->get_normal_queue().total_task_size();
  }

  // Equal types may have different addresses across shared libraries. CAF then finds the same handler.
  [[nodiscard]] bool call_frequent(caf::mailbox_element& message) {
    if (!message.mid.is_async() || !message.stages.empty())
      return false;
    for (const auto& [type, handler] : frequent_)
      if (type == &typeid(message)) {
        this->current_mailbox_element(&message);
        handler(message.content().get_mutable(0));
        return true;
      }
    return false;
  }

  std::vector<std::pair<const std::type_info*, std::function<void(void*)>>> frequent_;
  bool is_end_requested_ = false;
  std::size_t messages_before_end_ = 0;
};

} // namespace troupe
