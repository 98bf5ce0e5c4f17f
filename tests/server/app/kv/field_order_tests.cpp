#include "app/kv/values.hpp"

#include <doctest/doctest.h>

#include <random>
#include <string>
#include <vector>

using namespace troupe::kv;

TEST_CASE("the checksum of small hashes and sets sees the order of their fields, however they came to it") {
  constexpr generation now{1};
  const auto made_of = [&](const std::vector<std::string>& fields) {
    hash_value made;
    for (const auto& each : fields)
      made.fields.put(now, each, "v" + each);
    return made;
  };
  CHECK_NE(made_of({"a", "b", "c"}).sum(), made_of({"a", "c", "b"}).sum());
  CHECK_NE(made_of({"a", "b", "c"}).sum(), made_of({"c", "b", "a"}).sum());
  std::mt19937 random{7};
  hash_value changed;
  for (int i = 0; i < 2000; ++i) {
    const auto field = std::to_string(random() % 40);
    if (random() % 3 == 0)
      changed.fields.erase(now, field);
    else
      changed.fields.put(now, field, std::to_string(random() % 5));
    const auto loaded = hash_value::from_rows(changed.about(), changed.rows(), now);
    REQUIRE_EQ(loaded.sum(), changed.sum());
  }
}
