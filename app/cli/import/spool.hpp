/// \file
/// A queue of bytes on disk.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace troupe::importing {

/// The file lies in $TMPDIR or /var/tmp. It has no name, so it goes with the process. Failures throw `given_up`.
class spool {
public:
  spool();
  ~spool();
  spool(const spool&) = delete;
  spool& operator=(const spool&) = delete;

  void append(std::string_view bytes);
  /// Removes and returns up to 256 KiB.
  [[nodiscard]] std::string take();
  [[nodiscard]] std::uint64_t size() const { return end_ - begin_; }
  /// Returns a path by which this process can open the file.
  [[nodiscard]] std::string path() const { return "/proc/self/fd/" + std::to_string(descriptor_); }

private:
  [[noreturn]] void fail() const;

  std::string folder_;
  int descriptor_ = -1;
  std::uint64_t freed_ = 0; ///< The disk's space is given back up to here.
  std::uint64_t begin_ = 0;
  std::uint64_t end_ = 0;
};

} // namespace troupe::importing
