// Prints whether a program starts whose `inspect` stands behind its first use. other.cpp does not see that `inspect`.
#include "tests/library/replicated/two_files/shop.hpp"

#include <iostream>

namespace {
struct local {
  friend auto inspect(auto& f, local& x) { return f(x.b, x.a); }
  char a = 1, b = 2;
};
} // namespace

int main() try {
  const troupe::replicated_machine<shop> machine;
  std::string bytes;
  troupe::typed_parts::save_value(price{}, bytes);
  troupe::typed_parts::save_value(local{}, bytes);
  std::cout << (bytes == "\2\1\2\1" && bytes_of_other_local() == "\1\2" ? "each has its own bytes" : "other bytes");
} catch (const std::exception& refusal) {
  std::cout << refusal.what();
}

auto inspect(auto& f, price& x) {
  return f(x.euros, x.cents);
}
