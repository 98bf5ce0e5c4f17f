/// \file
/// The file that a backup is written to.
#pragma once

#include <string>
#include <string_view>

namespace troupe::backup {

/// Nobody but its owner may read it, and it never takes the place of another file. It has its name only once it is
/// whole and durable; until then it has none, or, on a file system without such files, is called FILE.partial.
class backup_file {
public:
  /// `-` stands for stdout. Check `trouble`.
  explicit backup_file(std::string path);
  ~backup_file();
  backup_file(const backup_file&) = delete;
  backup_file& operator=(const backup_file&) = delete;

  /// False if it cannot be; `trouble` says why.
  [[nodiscard]] bool write(std::string_view bytes);
  /// Begins anew. False if what was written is gone already, as into a pipe.
  [[nodiscard]] bool rewind();
  /// Makes it durable and gives it its name.
  [[nodiscard]] bool finish();

  /// What is wrong, and what to do; empty if nothing is.
  [[nodiscard]] const std::string& trouble() const { return trouble_; }
  [[nodiscard]] bool is_stdout() const { return path_ == "-"; }

private:
  bool fail(const std::string& path, int fault);

  std::string path_;
  std::string partial_;
  int descriptor_ = -1;
  std::string trouble_;
};

} // namespace troupe::backup
