#include "messages/session_commands.hpp"

#include "messages/numbers.hpp"

namespace troupe {

namespace {

constexpr std::string_view session_mark{"\0\xff\xff\xfd", 4};

} // namespace

std::string encode(const session_command& one) {
  constexpr std::size_t usual_header_bytes = 32;
  std::string entry;
  entry.reserve(usual_header_bytes + one.content.size());
  entry += session_mark;
  put_numbers(entry, one.step, one.session, one.number, one.number - one.oldest, one.actor);
  entry += one.content;
  return entry;
}

std::optional<session_command> decode_session_command(std::string_view entry) {
  if (!entry.starts_with(session_mark))
    return std::nullopt;
  number_reader in{entry.substr(session_mark.size())};
  session_command one;
  in.take(one.step, one.session, one.number, one.oldest, one.actor);
  one.oldest = one.number - one.oldest;
  one.content = in.rest();
  const bool is_known = one.step >= session_step::open && one.step <= session_step::end_all;
  return in.sound() && is_known ? std::optional{one} : std::nullopt;
}

} // namespace troupe
