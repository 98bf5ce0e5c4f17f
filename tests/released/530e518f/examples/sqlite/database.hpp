// A connection to an SQLite file.
#pragma once

#include <sqlite3.h>

#include <initializer_list>
#include <memory>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

/// The SQL is wrong, or breaks a constraint. That happens alike on every replica, unlike a failure of the disk.
struct sql_error : std::runtime_error {
  using std::runtime_error::runtime_error;
};

/// Throws `sql_error`, or `std::runtime_error` if the disk or the memory fails.
class database {
public:
  using rows = std::vector<std::vector<std::string>>;

  explicit database(const std::string& path);

  /// Runs the statements in `sql`, and binds `blobs` to the parameters of each.
  rows run(std::string_view sql, std::initializer_list<std::string_view> blobs = {});

  /// Replaces the whole content by that of `source`, in one transaction.
  void copy_from(database& source);

  /// Makes all committed transactions durable. Needs the journal mode WAL.
  void sync();

  [[nodiscard]] sqlite3* handle() const { return handle_.get(); }

private:
  void check(int code) const;

  std::unique_ptr<sqlite3, int (*)(sqlite3*)> handle_{nullptr, sqlite3_close};
};
