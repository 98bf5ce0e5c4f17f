// The key/value service of the course's lab 3. One runs beside each peer.
#pragma once

#include "clerk.hpp"

#include <troupe/actors.hpp>

#include <map>
#include <stdexcept>
#include <string_view>
#include <utility>
#include <vector>

namespace kv {

struct options {
  std::size_t snapshot_bytes = 1 << 20; ///< A snapshot follows so many bytes of commands. 0: never.
  bool skips_duplicates = true;         ///< The tests fail without this,
  bool uses_barrier = true;             ///< and without this.
  bool starts_batches = false;          ///< Writes that arrive together share one `start_all`.
};

troupe::shared_bytes encode(auto&... values) {
  return troupe::shared_bytes{troupe::compat::to_bytes(values...)};
}

void decode(std::string_view bytes, auto&... values) {
  if (!troupe::compat::from_bytes(bytes, values...))
    throw std::runtime_error{"the log or the snapshot is another program's"};
}

using service_handle = troupe::service_actor::extend_with<troupe::leadership_actor>::extend<
    troupe::replies_to<request>::with<std::string>>;

/// Your own service needs only one form. This one also takes batches, if the peer gets it by this handle.
using batch_handle =
    service_handle::extend<troupe::reacts_to<troupe::applied_commands>, troupe::reacts_to<caf::flush_atom>>;

class service : public batch_handle::base {
public:
  service(caf::actor_config& config, troupe::peer_handle peer, options chosen)
      : batch_handle::base{config}, peer_{std::move(peer)}, options_{chosen} {}

  behavior_type make_behavior() override {
    set_error_handler([](caf::error&) {}); // By default, a client that bounces a reply would end this actor.
    send(troupe::controls_of(peer_), troupe::subscribe_to_leadership{service_handle{this}});
    return {[this](kv::request& m) {
              auto reply = make_response_promise<std::string>();
              m.what == verb::get ? read(m.key, reply) : write(m, reply);
              return reply;
            },
            [this](const troupe::applied_command& m) { apply(m.index, m.command.view()); },
            [this](const troupe::installed_snapshot& m) {
              decode(m.state.view(), values_, last_numbers_);
              bytes_since_snapshot_ = 0;
            },
            // A former leader's commands may never commit. The clerks must try again.
            [this](const troupe::leadership_change& m) {
              for (; !m.is_leader && !waiters_.empty(); waiters_.erase(waiters_.begin()))
                refuse(waiters_.begin()->second.reply, troupe::refusal::uncertain);
            },
            [this](const troupe::applied_commands& batch) {
              for (const auto& [index, term, command] : batch)
                apply(index, command);
            },
            [this](caf::flush_atom) { start_gathered(); }};
  }

private:
  using promise = caf::typed_response_promise<std::string>;
  struct waiter {
    std::uint64_t number = 0;
    promise reply;
  };

  // Any peer can read. Behind the barrier, this service has every command that was committed before the request.
  void read(const std::string& key, promise reply) {
    if (!options_.uses_barrier)
      return static_cast<void>(reply.deliver(value_of(key)));
    request(troupe::controls_of(peer_), caf::infinite, troupe::read_barrier{})
        .then(
            [this, key, reply](const troupe::barrier_reply& m) mutable {
              m.refused ? refuse(reply, *m.refused) : static_cast<void>(reply.deliver(value_of(key)));
            },
            [reply](const caf::error&) mutable { refuse(reply, troupe::refusal::stopped); });
  }

  // Only the leader can write. The clerk waits until its command comes back from the log.
  void write(kv::request& command, promise reply) {
    if (options_.starts_batches)
      return gather(command, std::move(reply));
    request(peer_, caf::infinite, troupe::start{encode(command)})
        .then(
            [this, clerk = command.clerk, number = command.number, reply](const troupe::start_reply& m) mutable {
              if (m.refused)
                refuse(reply, *m.refused);
              else
                waiters_[clerk] = {number, reply};
            },
            [reply](const caf::error&) mutable { refuse(reply, troupe::refusal::stopped); });
  }

  // The message to itself goes behind the requests that wait in the mailbox.
  void gather(kv::request& command, promise reply) {
    if (writers_.empty())
      send(this, caf::flush_atom_v);
    gathered_.commands.push_back(encode(command));
    writers_.emplace_back(command.clerk, waiter{command.number, std::move(reply)});
  }

  void start_gathered() {
    const auto end = [this, writers = std::exchange(writers_, {})](const troupe::start_all_reply& m) {
      for (std::size_t i = 0; i < writers.size(); ++i) {
        auto [clerk, one] = writers[i];
        if (i < m.count)
          waiters_[clerk] = one;
        else
          refuse(one.reply, *m.refused);
      }
    };
    request(troupe::starter_of(peer_), caf::infinite, std::exchange(gathered_, {})).then(end, [end](const caf::error&) {
      end({.first = {}, .term = {}, .refused = troupe::refusal::stopped});
    });
  }

  // A retry may put a command into the log twice. Every replica skips the second copy.
  void apply(troupe::log_index index, std::string_view bytes) {
    kv::request command;
    decode(bytes, command);
    if (auto& last = last_numbers_[command.clerk]; command.number > last || !options_.skips_duplicates) {
      last = command.number;
      if (command.what == verb::put)
        values_[command.key].clear();
      values_[command.key] += command.value;
    }
    if (const auto found = waiters_.find(command.clerk);
        found != waiters_.end() && found->second.number == command.number)
      waiters_.extract(found).mapped().reply.deliver(std::string{});

    bytes_since_snapshot_ += bytes.size();
    if (options_.snapshot_bytes > 0 && bytes_since_snapshot_ >= options_.snapshot_bytes) {
      send(peer_, troupe::take_snapshot{index, encode(values_, last_numbers_)});
      bytes_since_snapshot_ = 0;
    }
  }

  [[nodiscard]] std::string value_of(const std::string& key) const {
    return values_.contains(key) ? values_.at(key) : "";
  }

  static void refuse(promise& reply, troupe::refusal why) {
    reply.deliver(caf::make_error(caf::sec::runtime_error, std::string{troupe::in_words(why)}));
  }

  troupe::peer_handle peer_;
  options options_;
  std::map<std::string, std::string> values_;
  std::map<std::uint64_t, std::uint64_t> last_numbers_; ///< The table of duplicates, by clerk. Snapshots include it.
  std::map<std::uint64_t, waiter> waiters_;             ///< By clerk.
  std::size_t bytes_since_snapshot_ = 0;
  troupe::start_all gathered_;
  std::vector<std::pair<std::uint64_t, waiter>> writers_; ///< The clerk of each gathered command.
};

} // namespace kv
