#include "actors/client/client_session.hpp"

#include <utility>

namespace troupe {

namespace {

constexpr std::chrono::minutes session_length{10};

resp_reply client_error(std::string text) {
  return {resp_reply::kind::error, std::move(text)};
}

} // namespace

bool client_session::is_fresh(wall_time now) const {
  return now >= begun_ && now < begun_ + session_length / 2;
}

std::vector<std::string> client_session::wrap(const std::vector<std::string>& command) {
  const auto end = std::chrono::floor<std::chrono::milliseconds>((begun_ + session_length).time_since_epoch());
  std::vector<std::string> words{"TROUPE.ONCE", std::string(id_.bytes.begin(), id_.bytes.end()),
                                 std::to_string(end.count()), std::to_string(++number_)};
  words.insert(words.end(), command.begin(), command.end());
  return words;
}

resp_reply reply_to_read(resp_reply last, const std::string& address) {
  if (last.is_lost())
    return client_error("CLUSTERDOWN no node replied (" + address + ": " + last.text + ')');
  return last;
}

resp_reply reply_to_write(resp_reply last, const std::string& address, bool may_have_run) {
  // Only running the command yields these two errors. Others, such as ERR, may also be refusals.
  if (!(last.is_error() || last.is_lost()) || last.is_error("REPLYLOST") || last.is_error("WRONGTYPE"))
    return last;
  if (may_have_run)
    return client_error("UNCERTAIN the write may have run, or may yet; read before you write again (" + address + ": "
                        + last.text + ')');
  if (last.is_lost())
    return client_error(reply_to_read(std::move(last), address).text + "; nothing was done");
  return last;
}

} // namespace troupe
