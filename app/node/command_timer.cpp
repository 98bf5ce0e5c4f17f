#include "app/node/command_timer.hpp"

#include "app/node/client_reports.hpp"

#include <algorithm>
#include <utility>

namespace troupe::resp {

namespace {

/// Beyond this size of all texts, a command's arguments are not kept: SLOWLOG shows its name alone.
constexpr std::size_t most_text_bytes = std::size_t{64} << 10;

/// The room that an idle client keeps for texts.
constexpr std::size_t kept_text_bytes = std::size_t{16} << 10;

/// A longer command is cut before it is kept.
constexpr std::size_t whole_bytes = std::size_t{4} << 10;

void append_array(std::string& out, const std::vector<std::string>& arguments) {
  out += '*' + std::to_string(arguments.size()) + "\r\n";
  for (const auto& one : arguments)
    out += '$' + std::to_string(one.size()) + "\r\n" + one + "\r\n";
}

} // namespace

command_timer::mark command_timer::start(const client_request& request, const mark* oldest) {
  auto made = mark{node_.now, 0, 0, request.row.number, false};
  const auto& settings = node_.settings.now();
  if (settings.slower_than < 0 || settings.slow_log_entries == 0)
    return made;
  if (texts_.size() >= most_text_bytes && oldest != nullptr)
    if (const auto answered = oldest->text_at - texts_begin_; answered <= texts_.size()) {
      texts_.erase(0, answered);
      texts_begin_ = oldest->text_at;
    }
  const auto before = texts_.size();
  made.text_at = texts_begin_ + static_cast<std::uint32_t>(before);
  if (before >= most_text_bytes)
    return made;
  const bool may_have_secrets = request.row.has(commands::audited | commands::no_auth);
  made.is_cut = request.text.empty() || request.text.size() > whole_bytes || may_have_secrets;
  if (may_have_secrets)
    append_array(texts_, shown_arguments(without_secrets(node_.table, request.arguments)));
  else if (made.is_cut)
    append_array(texts_, shown_arguments(request.arguments));
  else
    texts_ += request.text;
  made.text_bytes = static_cast<std::uint32_t>(texts_.size() - before);
  return made;
}

/// Returns a started command as a RESP array. If its text was not kept, that has only its name.
std::string command_timer::text_of(const mark& of) const {
  auto text = texts_.substr(std::min<std::size_t>(of.text_at - texts_begin_, texts_.size()), of.text_bytes);
  if (text.empty())
    append_array(text, {std::string{node_.table.listed()[of.command].name}});
  return text;
}

void command_timer::finish(const mark& started, std::string_view reply) {
  const auto microseconds =
      std::chrono::duration_cast<std::chrono::microseconds>(node_.now - started.started_at).count();
  const auto& settings = node_.settings.now();
  count(started.command, microseconds, reply);
  if (settings.slower_than >= 0 && microseconds >= settings.slower_than)
    log_slow(text_of(started), started.is_cut, microseconds);
  if (settings.latency_threshold > 0 && microseconds >= 1000 * settings.latency_threshold)
    node_.latency.add(node_.table.listed()[started.command].has(commands::fast) ? "fast-command" : "command",
                      {node_.unix_time() / 1000, static_cast<std::uint64_t>(microseconds / 1000)});
}

void command_timer::clear() {
  if (texts_.capacity() > kept_text_bytes)
    std::string{}.swap(texts_); // Assigning an empty string would keep the room.
  texts_.clear();
  texts_begin_ = 0;
}

void command_timer::count(const client_request& request, std::string_view reply) {
  count(request.row.number, 0, reply);
  if (const auto& settings = node_.settings.now(); settings.slower_than == 0 && settings.slow_log_entries > 0) {
    std::string text;
    append_array(text, shown_arguments(without_secrets(node_.table, request.arguments)));
    log_slow(std::move(text), true, 0);
  }
}

void command_timer::count(std::size_t command, std::int64_t microseconds, std::string_view reply) {
  const bool has_failed = reply.starts_with('-');
  if (has_failed)
    node_.statistics.error(reply);
  node_.statistics.answered(command, static_cast<std::uint64_t>(microseconds), has_failed,
                            node_.settings.now().tracks_latency);
}

void command_timer::log_slow(std::string text, bool is_cut, std::int64_t microseconds) {
  node_.slow_log.add(
      {0, node_.unix_time() / 1000, microseconds, std::move(text), client_.who.address, client_.name, is_cut},
      node_.settings.now().slow_log_entries);
}

} // namespace troupe::resp
