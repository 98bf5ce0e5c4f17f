// A short string keeps no sum. Nothing but its memory may show that.
#include "app/kv/hash.hpp"
#include "app/kv/record.hpp"
#include "messages/allocation_meter.hpp"

#include <doctest/doctest.h>

#include <random>
#include <string>

namespace troupe::kv::short_string_tests {

TEST_CASE("A short string takes only a head of 16 bytes beside its key and value") {
  const allocation_meter meter;
  const record counter{1, "counter:00000001", "12345678"};
  CHECK(meter.bytes() == 16 + 16 + 8);
}

TEST_CASE("A string keeps its key, value, hash and counted size while it changes between short and long") {
  std::mt19937_64 random{1};
  const auto any_text = [&](std::size_t most) {
    std::string text(random() % (most + 1), ' ');
    for (auto& each : text)
      each = static_cast<char>(random());
    return text;
  };
  for (const std::size_t key_bytes : {0, 7, 300, 65535, 65536}) {
    CAPTURE(key_bytes);
    const std::string key(key_bytes, 'k');
    std::string wanted;
    generation now = 1;
    record string{now, key, wanted};
    for (int step = 0; step < 2000; ++step) {
      now += random() % 8 == 0 ? 1 : 0;
      const auto part = any_text(12);
      const auto at = random() % 60;
      switch (random() % 5) {
      case 0: string.assign(now, wanted = any_text(70)); break;
      case 1:
        string.append(now, part);
        wanted += part;
        break;
      case 2:
        string.write(now, at, part);
        wanted.resize(std::max(wanted.size(), at + part.size()));
        wanted.replace(at, part.size(), part);
        break;
      case 3:
        string.set_deadline(now, 5);
        string.set_deadline(now, 0);
        break;
      default: string = string.renamed(now, "other").renamed(now, key);
      }
      REQUIRE(string.key() == key);
      REQUIRE(string.value() == wanted);
      REQUIRE(string.state_hash(9) == entry_hash(9, words_sum(wanted), wanted.size()));
      REQUIRE(string.live_bytes() == record::bytes_beside_key + key.size() + wanted.size());
    }
  }
}

} // namespace troupe::kv::short_string_tests
