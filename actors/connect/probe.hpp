/// \file
/// Tries whether an address accepts connections. CAF's middleman would wait for minutes, and delay all other addresses.
#pragma once

#include "actors/link/endpoint.hpp"

#include <expected>
#include <string>

namespace troupe {

/// Any thread may call its members at any time: they share only an eventfd, which is fixed from the start.
class prober {
public:
  prober();
  ~prober();
  prober(const prober&) = delete;
  prober& operator=(const prober&) = delete;

  /// Returns the first numeric address of `where` that greets a connection, or why there is none.
  /// It waits for the name service, and three seconds for each address.
  [[nodiscard]] std::expected<endpoint, std::string> probe(const endpoint& where) const;
  /// From now on, no probe waits for an address.
  void cancel() const;

private:
  int cancelled_;
};

} // namespace troupe
