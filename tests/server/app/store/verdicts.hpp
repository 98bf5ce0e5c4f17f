/// \file
/// Prints all that replicas must agree on, for a random history of commands.
/// A release's store has printed `verdicts.txt` in tests/release/released with it. So the history must never change.
#pragma once

#include "app/kv/fork_budget.hpp"
#include "app/store/execute.hpp"
#include "app/store/store.hpp"

#include <charconv>
#include <random>
#include <sstream>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::testing {

class verdict_history {
public:
  /// Applies 1,000 commands while a view is open, and tries 500 more on a fork. Returns a line of checksums.
  /// Every tenth round begins with a restart.
  [[nodiscard]] std::string next_round(kv::store& store) {
    if (++round_ % 10 == 0)
      store.load(*store.save());
    const auto view = store.save();
    const auto replies = apply_commands(store);
    const auto charges = try_commands(store);
    std::ostringstream line;
    line << "keys " << store.size() << " live " << store.measure_state().bytes << std::hex << " replies " << replies
         << " state " << store.state_hash().value_or(0) << " snapshot " << kv::key_hash(read_all(*view)) << " charges "
         << charges;
    return line.str();
  }

private:
  static constexpr unsigned level = 5;

  /// %N is a number below N, ~N a text of fewer than N bytes, and @ a recent time.
  // clang-format off
  static constexpr std::string_view forms[] = {
      "set s%3000 ~60", "set s%3000 %99999", "set s%20 ~90", "set s%3000 ~1300", "set s%3000 ~50 ex 1%9", "incr s%3000",
      "append s%20 ~12", "append s%3000 ~30", "setrange s%20 %70 ~9", "del s%3000 s%3000 s%3000 s%20", "get s%3000",
      "pexpire s%3000 %9000", "persist s%20", "set s%20 ~60 keepttl", "rename s%3000 s%3000", "copy s%3000 ~300",
      "move s%3000 %3", "scan %8000000", "randomkey", "hset h%30 f%600 ~66", "hdel h%30 f%600", "hrandfield h%30 3",
      "hpexpire h%30 %9000 fields 1 f%600", "sadd t%9 %900 %900", "sadd u%9 ~20 ~20", "spop t%9", "spop u%9",
      "sscan u%9 0", "zadd z%4 %99 m%900 %99 m%900", "zpopmin z%4", "zscan z%4 0", "rpush l%4 ~300 ~1500", "lpop l%4",
      "xadd x%2 1%9-* a b", "xadd x%2 * sensor_id %999 temperature %40", "xadd x%2 * sensor_id %999 temperature %40",
      "xadd x%2 maxlen 9%99 * sensor_id %999 note ~200", "xdel x%2 @-0 @-0 @-0 @-0", "xrange x%2 @ + count 40",
      "xrevrange x%2 @ - count 40", "xgroup create x%2 g%9 0", "xreadgroup group g%9 c%3 count 3 streams x%2 >",
      "xreadgroup group g%9 c%3 count 30 streams x%2 0", "xautoclaim x%2 g%9 c%3 0 @ count 9", "xinfo stream x%2"};
  // clang-format on

  std::uint64_t apply_commands(kv::store& store) {
    std::uint64_t replies = 0;
    for (int i = 0; i < 1000; ++i) {
      const auto form = i == 0 ? "dump x%2" : i == 1 ? "copy x0 x2 replace" : any_form();
      const auto content = static_cast<char>(kv::opcode::call) + call_of(form);
      now_ += random_() % 4 == 0 ? 1 : 0;
      const command entry{log_index{++index_}, term_number{1}, now_ * 1000, content, level};
      answer_list answers;
      static_cast<void>(store.apply({&entry, 1}, answers));
      replies = replies * 31 + kv::key_hash(answers.bytes);
    }
    return replies;
  }

  std::uint64_t try_commands(kv::store& store) {
    auto trial = store.state().all.fork(kv::fork_kind::trial);
    trial.context().level = level;
    std::uint64_t charges = 0;
    kv::fork_budget budget{0};
    budget.extend_by([&](std::uint64_t more) {
      charges = charges * 31 + more;
      return true;
    });
    for (int i = 0; i < 500; ++i) {
      std::string reply;
      static_cast<void>(commands::execute(trial, call_of(any_form()), true, reply));
      static_cast<void>(budget.is_spent()); // Asks for the command's last charges.
    }
    return charges;
  }

  std::string_view any_form() { return forms[random_() % std::size(forms)]; }

  /// Removes a number from the front of `form`, and draws one below it.
  std::uint64_t draw(std::string_view& form) {
    std::uint64_t bound = 1;
    form.remove_prefix(std::from_chars(form.data(), form.data() + form.size(), bound).ptr - form.data());
    return random_() % bound;
  }

  std::string call_of(std::string_view form) {
    std::vector<std::string> words(1);
    while (!form.empty()) {
      const char first = form.front();
      form.remove_prefix(1);
      switch (first) {
      case ' ': words.emplace_back(); break;
      case '%': words.back() += std::to_string(draw(form)); break;
      case '@': words.back() += std::to_string(now_ - random_() % 9000); break;
      case '~':
        for (auto left = draw(form); left > 0; --left)
          words.back() += static_cast<char>('a' + random_() % 2);
        break;
      default: words.back() += first;
      }
    }
    std::string call;
    commands::call_header header;
    header.seed = random_();
    commands::append_call(call, header, std::vector<std::string_view>{words.begin(), words.end()});
    return call;
  }

  std::mt19937_64 random_{1};
  int round_ = 0;
  std::uint64_t index_ = 0;
  std::int64_t now_ = 100'000; ///< In milliseconds.
};

} // namespace troupe::testing
