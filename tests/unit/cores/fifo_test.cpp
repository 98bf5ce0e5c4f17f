#include "actors/support/fifo.hpp"
#include "troupe/dice.hpp"

#include <doctest/doctest.h>

#include <deque>
#include <memory>

namespace fifo_test {

using namespace troupe;

TEST_CASE("A fifo behaves as a deque, and lets go of each element that leaves") {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    INFO("seed ", seed);
    dice chance{seed};
    fifo<std::shared_ptr<int>> own;
    std::deque<std::shared_ptr<int>> model;
    std::vector<std::weak_ptr<int>> made;
    const auto make = [&] {
      auto one = std::make_shared<int>(static_cast<int>(made.size()));
      made.emplace_back(one);
      return one;
    };
    for (int step = 0; step < 2000; ++step) {
      const auto first = static_cast<std::ptrdiff_t>(chance.below(model.size() + 1));
      const auto last = std::min(first + static_cast<std::ptrdiff_t>(chance.below(3)), std::ssize(model));
      const auto is_rare = [step](const auto& each) { return *each % 97 == step % 97; };
      switch (model.empty() ? 9 : chance.below(step % 800 < 400 ? 14 : 8)) {
      case 0:
      case 1: own.pop_front(), model.pop_front(); break;
      case 2: own.pop_back(), model.pop_back(); break;
      case 3: {
        const auto next = own.erase(own.begin() + first, own.begin() + last);
        REQUIRE(next - own.begin() == first);
        model.erase(model.begin() + first, model.begin() + last);
        break;
      }
      case 4: own.erase_if(is_rare), std::erase_if(model, is_rare); break;
      case 5: own.push_front(model.emplace_front(make())); break;
      case 6: own.insert(own.begin() + first, *model.insert(model.begin() + first, make())); break;
      default: own.push_back(model.emplace_back(make()));
      }
      REQUIRE((own.size() == model.size() && own.empty() == model.empty() && std::ranges::equal(own, model)));
    }
    CHECK(std::ranges::count_if(made, [](const auto& each) { return !each.expired(); }) == std::ssize(model));
  }
}

} // namespace fifo_test
