/// \file
/// Random commands, made by the forms in a file. One line is the form of one command:
///
///     SET string value <[NX | XX] [GET] [EX seconds | KEEPTTL]>
///
/// Words with a capital letter or without letters stand for themselves, all others for one of the values in values.cpp.
/// `[ ]` is there or not, `( )` always, `|` separates what one is chosen of, `{ }` comes once or several times, and
/// what stands in `< >` comes in any order. A number at the beginning says how often the form is chosen: 10 unless
/// told.
#pragma once

#include "tests/server/redis/values.hpp"

#include <filesystem>
#include <string>
#include <vector>

namespace troupe::testing {

class forms {
public:
  explicit forms(const std::filesystem::path& file);

  [[nodiscard]] std::size_t parts() const { return parts_; }
  /// A command in one of the forms, mostly of those in one part; now and then with a mistake in it.
  [[nodiscard]] std::vector<std::string> draw(dice& random, std::size_t part) const;

private:
  struct form {
    std::size_t part;
    std::size_t weight;
    std::vector<std::string> words;
  };
  std::vector<form> all_;
  std::size_t parts_ = 0;
};

} // namespace troupe::testing
