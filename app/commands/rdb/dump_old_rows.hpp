/// \file
/// How Redis before 7.0 packed small values: ziplists, which listpacks took the place of, and, before 2.6, zipmaps.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace troupe::commands::dump {

/// Reads a ziplist; any bytes can be given to it.
class ziplist_reader {
public:
  explicit ziplist_reader(std::string_view bytes);
  /// False at the end.
  [[nodiscard]] bool next(std::string& item);

private:
  std::string_view bytes_;
  std::size_t at_;
  std::size_t size_before_ = 0; ///< Of the item before.
};

/// Reads a zipmap, which has fields and values by turns; any bytes can be given to it.
class zipmap_reader {
public:
  explicit zipmap_reader(std::string_view bytes);
  /// False at the end.
  [[nodiscard]] bool next(std::string& item);

private:
  std::string_view rest_;
  bool is_value_ = false;
};

} // namespace troupe::commands::dump
