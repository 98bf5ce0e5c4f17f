#include "actors/link/announcement.hpp"

#include "messages/wire.hpp"

namespace troupe {

std::string encode(const announcement& own) {
  std::string head;
  wire_writer{head}.text(to_string(own.address)).text(own.run_id);
  if (!own.cluster_address.host.empty())
    wire_writer{head}.text(to_string(own.cluster_address));
  return head;
}

std::optional<announcement> decode_announcement(std::string_view head) {
  constexpr std::size_t most_run_id_bytes = 64;
  wire_reader in{head};
  const auto address = parse_endpoint(in.text());
  const auto run_id = in.text();
  const auto cluster_address = in.left() == 0 ? endpoint{} : parse_endpoint(in.text());
  if (!in.complete() || !address || !cluster_address || run_id.size() > most_run_id_bytes)
    return std::nullopt;
  return announcement{*address, std::string{run_id}, *cluster_address};
}

} // namespace troupe
