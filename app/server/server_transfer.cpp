// While other clients ask, a large value crosses its connection in small steps.
#include "app/node/process_memory.hpp"
#include "app/server/server.hpp"

#include <utility>

namespace troupe::resp {

/// A connection that is about to end has little time left for its replies.
bool server::is_paced(const client_connection& one) const {
  return !one.core.is_ending() && records_.requests.has_others_than(one.id(), now());
}

void server::count_transfer(client_connection& one, std::size_t bytes) {
  if (is_paced(one))
    one.pace.count(bytes, limits_.each.transfer_rate, now());
}

/// Huge pages fill a buffer sooner, but all clients wait for each of them.
void server::pace_input(client_connection& from, std::size_t bytes) {
  count_transfer(from, bytes);
  const auto room = from.core.input_room();
  const auto* end = room.data() + room.size();
  if (is_paced(from) && std::exchange(from.room_end, end) != end && room.size() > limits_.each.piece_bytes)
    prefer_small_pages(room);
}

} // namespace troupe::resp
