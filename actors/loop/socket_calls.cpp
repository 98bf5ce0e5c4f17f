#include "actors/loop/socket_calls.hpp"

#include "troupe/assert.hpp"

#include <liburing.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>

namespace troupe {

namespace {

constexpr unsigned ring_entries = 128;

// With MSG_DONTWAIT the ring, too, answers EAGAIN instead of waiting for the socket.
constexpr int receive_flags = MSG_DONTWAIT;
constexpr int send_flags = MSG_DONTWAIT | MSG_NOSIGNAL;

} // namespace

std::string_view to_string(io_interface which) {
  return which == io_interface::io_uring ? "io_uring" : "epoll";
}

void socket_calls::ring_closer::operator()(::io_uring* ring) const {
  ::io_uring_queue_exit(ring);
  delete ring;
}

socket_calls::socket_calls(io_interface wanted) {
  if (wanted != io_interface::io_uring)
    return;
  auto ring = std::make_unique<::io_uring>();
  if (::io_uring_queue_init(ring_entries, ring.get(), IORING_SETUP_SUBMIT_ALL) == 0)
    ring_.reset(ring.release());
}

void socket_calls::run(direction way, std::span<socket_call> calls) {
  while (ring_ && calls.size() > 1) // A single call is cheaper without the ring.
    calls = calls.subspan(run_in_ring(way, calls.first(std::min<std::size_t>(calls.size(), ring_entries))));
  for (auto& [descriptor, bytes, result] : calls) {
    result = way == direction::receive ? ::recv(descriptor, bytes.data(), bytes.size(), receive_flags)
                                       : ::send(descriptor, bytes.data(), bytes.size(), send_flags);
    if (result < 0)
      result = -errno;
  }
}

std::size_t socket_calls::run_in_ring(direction way, std::span<socket_call> calls) {
  for (auto& call : calls) {
    auto* entry = ::io_uring_get_sqe(ring_.get());
    TROUPE_ASSERT(entry != nullptr, "the ring is empty between two submissions");
    if (way == direction::receive)
      ::io_uring_prep_recv(entry, call.descriptor, call.bytes.data(), call.bytes.size(), receive_flags);
    else
      ::io_uring_prep_send(entry, call.descriptor, call.bytes.data(), call.bytes.size(), send_flags);
    ::io_uring_sqe_set_data(entry, &call);
  }
  const auto submitted = static_cast<std::size_t>(std::max(::io_uring_submit(ring_.get()), 0));
  for (std::size_t ended = 0; ended < submitted;) {
    io_uring_cqe* completion = nullptr;
    const int fault = ::io_uring_wait_cqe(ring_.get(), &completion); // It is there already: no system call.
    if (fault == -EINTR)
      continue;
    TROUPE_ASSERT(fault == 0, "the kernel completes what it has taken");
    static_cast<socket_call*>(::io_uring_cqe_get_data(completion))->result = completion->res;
    ::io_uring_cqe_seen(ring_.get(), completion);
    ++ended;
  }
  if (submitted < calls.size())
    ring_.reset(); // The entries that the kernel has not taken go with it.
  return submitted;
}

} // namespace troupe
