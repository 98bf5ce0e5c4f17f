#include "actors/link/announcement.hpp"

#include "messages/wire.hpp"

namespace troupe {

std::string encode(const announcement& own) {
  std::string head;
  wire_writer{head}.text(to_string(own.address)).text(own.run_id);
  const auto put_optional = [&](const endpoint& address, bool is_followed) {
    if (is_followed || !address.host.empty())
      wire_writer{head}.text(address.host.empty() ? "" : to_string(address));
  };
  put_optional(own.cluster_address, !own.sentinel_address.host.empty() || !own.absent.empty());
  put_optional(own.sentinel_address, !own.absent.empty());
  for (const auto& [id, address] : own.absent)
    wire_writer{head}.put(id.value()).text(to_string(address));
  return head;
}

std::optional<announcement> decode_announcement(std::string_view head) {
  constexpr std::size_t most_run_id_bytes = 64;
  wire_reader in{head};
  const auto address = parse_endpoint(in.text());
  const auto run_id = in.text();
  const auto take_optional = [&in] {
    if (in.left() == 0)
      return std::optional{endpoint{}};
    const auto text = in.text();
    return text.empty() && in.left() > 0 ? endpoint{} : parse_endpoint(text);
  };
  const auto cluster_address = take_optional();
  const auto sentinel_address = take_optional();
  std::map<peer_id, endpoint> absent;
  while (in.sound() && in.left() > 0) {
    const peer_id id{in.take<std::uint64_t>()};
    const auto its_address = parse_endpoint(in.text());
    if (!its_address)
      return std::nullopt;
    absent[id] = *its_address;
  }
  if (!in.complete() || !address || !cluster_address || !sentinel_address || run_id.size() > most_run_id_bytes)
    return std::nullopt;
  return announcement{*address, std::string{run_id}, *cluster_address, *sentinel_address, std::move(absent)};
}

} // namespace troupe
