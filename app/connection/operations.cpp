#include "app/connection/operations.hpp"

#include "app/protocol/integer.hpp"
#include "app/admin/node_call.hpp"
#include "troupe/assert.hpp"

#include <limits>
#include <optional>

namespace troupe::resp {

namespace {

using planned = std::variant<operation_plan, std::string_view>;

constexpr std::string_view not_an_integer = "ERR value is not an integer or out of range";

/// The options of SET that have a key expire, each followed by a time.
bool is_expiry(std::string_view option) {
  return is_word(option, "ex") || is_word(option, "px") || is_word(option, "exat") || is_word(option, "pxat");
}

/// Keys never expire. What Redis would not understand gets Redis's own error; what it would is said not to be
/// supported.
std::string_view refuse_expiry(std::string_view time) {
  const auto number = strict_integer(time);
  if (!number)
    return not_an_integer;
  if (*number <= 0)
    return "ERR invalid expire time in 'set' command";
  return "ERR keys that expire are not supported yet (EX, PX, EXAT, PXAT); nothing was done";
}

planned plan_set(std::span<const std::string_view> arguments) {
  std::uint8_t flags = 0;
  bool keeps_time = false;
  auto time = std::optional<std::string_view>{};
  for (std::size_t i = 3; i < arguments.size(); ++i) {
    const auto option = arguments[i];
    if (is_word(option, "nx"))
      flags |= kv::set_if_absent;
    else if (is_word(option, "xx"))
      flags |= kv::set_if_present;
    else if (is_word(option, "get"))
      flags |= kv::set_and_get;
    else if (is_word(option, "keepttl"))
      keeps_time = true; // There is none to lose.
    else if (is_expiry(option) && !time && i + 1 < arguments.size())
      time = arguments[++i];
    else
      return syntax_error;
  }
  if ((flags & kv::set_if_absent) && (flags & kv::set_if_present))
    return syntax_error;
  if (time && keeps_time)
    return syntax_error;
  if (time)
    return refuse_expiry(*time);
  return operation_plan{kv::opcode::set, flags};
}

planned plan_add(std::string_view amount, bool negated) {
  const auto delta = strict_integer(amount);
  if (!delta)
    return not_an_integer;
  if (negated && *delta == std::numeric_limits<std::int64_t>::min())
    return std::string_view{"ERR decrement would overflow"};
  return operation_plan{kv::opcode::add, 0, negated ? -*delta : *delta};
}

} // namespace

planned plan(verb what, std::span<const std::string_view> arguments) {
  switch (what) {
  case verb::get: return operation_plan{kv::opcode::get};
  case verb::set: return plan_set(arguments);
  case verb::setnx: return operation_plan{kv::opcode::set_nx};
  case verb::getset: return operation_plan{kv::opcode::get_set};
  case verb::del: return operation_plan{kv::opcode::del};
  case verb::exists: return operation_plan{kv::opcode::exists};
  case verb::incr: return operation_plan{kv::opcode::add, 0, 1};
  case verb::decr: return operation_plan{kv::opcode::add, 0, -1};
  case verb::incrby: return plan_add(arguments[2], false);
  case verb::decrby: return plan_add(arguments[2], true);
  case verb::append: return operation_plan{kv::opcode::append};
  case verb::strlen: return operation_plan{kv::opcode::strlen};
  case verb::mget: return operation_plan{kv::opcode::mget};
  case verb::mset:
    if (arguments.size() % 2 == 0)
      return std::string_view{"ERR wrong number of arguments for 'mset' command"};
    return operation_plan{kv::opcode::mset};
  case verb::type: return operation_plan{kv::opcode::type};
  case verb::dbsize: return operation_plan{kv::opcode::dbsize};
  default: break;
  }
  TROUPE_ASSERT(false, "only commands of the state machine are planned");
  return syntax_error;
}

void encode(const operation_plan& plan, std::span<const std::string_view> arguments, std::string& out) {
  kv::append_opcode(out, plan.code);
  switch (plan.code) {
  case kv::opcode::add:
    kv::append_argument(out, arguments[1]);
    kv::append_delta(out, plan.delta);
    return;
  case kv::opcode::set:
    kv::append_argument(out, arguments[1]);
    kv::append_argument(out, arguments[2]);
    if (plan.flags != 0) {
      const auto flags = static_cast<char>(plan.flags);
      kv::append_argument(out, {&flags, 1});
    }
    return;
  default:
    for (const auto one : arguments.subspan(1))
      kv::append_argument(out, one);
  }
}

std::size_t encoded_bytes(std::span<const std::string_view> arguments) {
  std::size_t sum = 16;
  for (const auto one : arguments)
    sum += kv::encoded_argument_bytes(one.size());
  return sum;
}

} // namespace troupe::resp
