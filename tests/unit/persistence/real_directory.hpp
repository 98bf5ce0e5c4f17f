/// \file
/// A directory on the real file system, for one test.
#pragma once

#include <doctest/doctest.h>

#include <cstdlib>
#include <filesystem>
#include <string>

namespace troupe::test {

/// Removed at the end, with all that is in it.
class real_directory {
public:
  real_directory() { REQUIRE(::mkdtemp(path_.data()) != nullptr); }
  real_directory(const real_directory&) = delete;
  real_directory& operator=(const real_directory&) = delete;
  ~real_directory() {
    std::error_code ignored;
    std::filesystem::remove_all(path_, ignored);
  }

  [[nodiscard]] std::string operator/(const std::string& name) const { return path_ + "/" + name; }

private:
  std::string path_ = std::filesystem::temp_directory_path() / "troupe-test-XXXXXX";
};

} // namespace troupe::test
