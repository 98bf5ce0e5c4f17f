#include "messages/monitor_commands.hpp"

namespace troupe {

namespace {

constexpr std::string_view sender_mark{"\0\xff\xff\xfe", 4};
constexpr std::string_view down_notice_mark{"\0\xff\xff\xff", 4};

} // namespace

void put_sender(std::string& out, const sender_id& sender) {
  wire_writer{out}.put(sender.node.value()).put(sender.start).put(sender.actor);
}

sender_id take_sender(wire_reader& in) {
  return {peer_id{in.take<std::uint64_t>()}, in.take<std::uint64_t>(), in.take<std::uint64_t>()};
}

std::string with_sender(const sender_id& sender, std::string_view message) {
  std::string content{sender_mark};
  put_sender(content, sender);
  content += message;
  return content;
}

std::optional<sender_id> strip_sender(std::string_view& content) {
  if (!content.starts_with(sender_mark))
    return std::nullopt;
  wire_reader in{content.substr(sender_mark.size())};
  const auto sender = take_sender(in);
  if (!in.sound())
    return std::nullopt;
  content = in.take_bytes(in.left());
  return sender;
}

std::string encode(const down_notice& notice) {
  std::string content{down_notice_mark};
  put_sender(content, notice.about);
  wire_writer{content}.put(static_cast<std::uint8_t>(notice.reason)).put(static_cast<std::uint64_t>(notice.silence));
  return content + notice.text;
}

std::optional<down_notice> decode_down_notice(std::string_view content) {
  if (!content.starts_with(down_notice_mark))
    return std::nullopt;
  wire_reader in{content.substr(down_notice_mark.size())};
  down_notice notice;
  notice.about = take_sender(in);
  notice.reason = static_cast<down_reason>(in.take<std::uint8_t>());
  notice.silence = static_cast<std::int64_t>(in.take<std::uint64_t>());
  notice.text = in.take_bytes(in.left());
  return in.sound() && notice.reason <= down_reason::node_restarted ? std::optional{notice} : std::nullopt;
}

} // namespace troupe
