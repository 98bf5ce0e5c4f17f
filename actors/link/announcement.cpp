#include "actors/link/announcement.hpp"

#include "messages/wire.hpp"

namespace troupe {

std::string encode(const announcement& own) {
  std::string head;
  wire_writer{head}.text(to_string(own.address)).text(own.run_id);
  const bool has_sentinel = !own.sentinel_address.host.empty();
  if (const bool has_cluster = !own.cluster_address.host.empty(); has_cluster || has_sentinel)
    wire_writer{head}.text(has_cluster ? to_string(own.cluster_address) : "");
  if (has_sentinel)
    wire_writer{head}.text(to_string(own.sentinel_address));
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
  if (!in.complete() || !address || !cluster_address || !sentinel_address || run_id.size() > most_run_id_bytes)
    return std::nullopt;
  return announcement{*address, std::string{run_id}, *cluster_address, *sentinel_address};
}

} // namespace troupe
