// Only main.cpp sees the `inspect` of `price`.
#pragma once

#include "troupe/replicated_machine.hpp"

struct price {
  char cents = 1, euros = 2;
};

struct shop {
  using messages = troupe::tags<troupe::tag<"set", price>>;
  void handle(price to) { present = to; }
  price present;
};

/// Returns the bytes of a type that has the name of another one in main.cpp.
std::string bytes_of_other_local();
