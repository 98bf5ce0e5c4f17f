// What clients need: the request, and the clerk that numbers requests and chooses a server.
#pragma once

#include <troupe/compat.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>

namespace kv {

enum class verb : std::uint8_t { get, put, append };

/// The reply is a string: the value for a get, and empty otherwise. After an error, send the same request again.
struct request {
  verb what = verb::get;
  std::string key;
  std::string value;
  std::uint64_t clerk = 0;  ///< No two clerks have the same id.
  std::uint64_t number = 0; ///< Rises with each new request of that clerk, and stays for a retry.
};

auto inspect(auto& f, request& x) {
  return troupe::compat::fields(f, x, x.what, x.key, x.value, x.clerk, x.number);
}

/// Has one request under way at a time. Its owner sends that request until a server replies without an error.
class clerk {
public:
  static constexpr std::chrono::milliseconds timeout{500}; ///< For one attempt.
  static constexpr std::chrono::milliseconds pause{20};    ///< After an attempt that has failed.

  explicit clerk(std::uint64_t id) : id_{id} {}

  [[nodiscard]] request next(verb what, std::string key, std::string value) {
    return {what, std::move(key), std::move(value), id_, ++number_};
  }
  /// Returns which of `count` servers to ask. Gets and writes each stay with a server until an attempt fails there.
  [[nodiscard]] std::size_t server(verb what, std::size_t count) const {
    return (id_ + (what == verb::get ? failed_gets_ : failed_writes_)) % count;
  }
  void note_failure(verb what) { ++(what == verb::get ? failed_gets_ : failed_writes_); }

private:
  std::uint64_t id_;
  std::uint64_t number_ = 0;
  std::uint64_t failed_gets_ = 0;
  std::uint64_t failed_writes_ = 0;
};

} // namespace kv

CAF_BEGIN_TYPE_ID_BLOCK(kv_types, first_custom_type_id)
CAF_ADD_TYPE_ID(kv_types, (kv::request))
CAF_END_TYPE_ID_BLOCK(kv_types)
