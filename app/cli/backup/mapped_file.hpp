/// \file
/// All bytes of a file, read as they are looked at.
#pragma once

#include <string>
#include <string_view>

namespace troupe::backup {

/// The file must not be cut short while it is read.
class mapped_file {
public:
  explicit mapped_file(const std::string& path);
  ~mapped_file();
  mapped_file(const mapped_file&) = delete;
  mapped_file& operator=(const mapped_file&) = delete;

  [[nodiscard]] std::string_view bytes() const { return bytes_; }
  /// Why there are none, and what to do; empty if there are.
  [[nodiscard]] const std::string& trouble() const { return trouble_; }

private:
  std::string_view bytes_;
  std::string trouble_;
};

} // namespace troupe::backup
