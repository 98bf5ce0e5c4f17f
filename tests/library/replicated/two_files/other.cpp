#include "tests/library/replicated/two_files/shop.hpp"

namespace {
struct local {
  char a = 1, b = 2;
};
} // namespace

std::string bytes_of_other_local() {
  std::string bytes;
  troupe::typed_parts::save_value(local{}, bytes);
#ifdef STORES_PRICE
  troupe::typed_parts::save_value(price{}, bytes);
#endif
  return bytes;
}
