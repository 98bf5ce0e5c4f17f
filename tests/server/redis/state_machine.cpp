#include "tests/server/redis/state_machine.hpp"

#include "app/store/execute.hpp"
#include "app/store/transaction.hpp"
#include "app/store/waiting_calls.hpp"

#include <chrono>
#include <string_view>

namespace troupe::testing {

std::string state_machine::ask(const std::vector<std::string>& words, std::int64_t now) {
  const std::vector<std::string_view> arguments{words.begin(), words.end()};
  const auto* found = commands::store_commands().find(arguments);
  if (found == nullptr)
    return "there is no such command";
  if (!found->takes(words.size()))
    return "-ERR wrong number of arguments for '" + std::string{found->name} + "' command\r\n";
  if (now == 0)
    now = std::chrono::duration_cast<std::chrono::milliseconds>(std::chrono::system_clock::now().time_since_epoch())
              .count();
  commands::call_header header;
  header.database = database_;
  header.resp3 = resp3_;
  header.seed = index_;
  std::string reply;
  if (!found->is_write()) {
    header.asked_at = now;
    commands::execute(all_, header, arguments, false, reply);
    if (reply != commands::ask_through_log)
      return reply;
    reply.clear();
    header.asked_at = 0;
  }
  all_.begin_entry(++index_, now);
  commands::execute(all_, header, arguments, true, reply, kv::max_answer_bytes, waits_);
  if (reply.starts_with(commands::still_waits))
    reply = resp3_ ? "_\r\n" : "*-1\r\n";
  return reply;
}

std::string state_machine::ask_at_once(const std::vector<std::vector<std::string>>& transaction, std::int64_t now) {
  std::vector<commands::queued_command> queued;
  for (const auto& words : transaction) {
    commands::call_header header;
    header.database = database_;
    header.resp3 = resp3_;
    header.seed = index_ + queued.size();
    const std::vector<std::string_view> arguments{words.begin(), words.end()};
    commands::append_call(queued.emplace_back().content, header, arguments);
  }
  std::string content;
  commands::append_transaction(content, resp3_, {}, queued);
  all_.begin_entry(++index_, now);
  std::string reply;
  return commands::execute_transaction(all_, content, reply) ? reply : "it makes no sense";
}

} // namespace troupe::testing
