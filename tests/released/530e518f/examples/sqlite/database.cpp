#include "database.hpp"

database::database(const std::string& path) {
  sqlite3* opened = nullptr;
  const auto code = sqlite3_open(path.c_str(), &opened);
  handle_.reset(opened);
  check(code);
  sqlite3_busy_timeout(opened, 10'000); // Other programs may read the file.
}

void database::check(int code) const {
  switch (code) {
  case SQLITE_OK:
  case SQLITE_DONE: return;
  case SQLITE_ERROR:
  case SQLITE_CONSTRAINT:
  case SQLITE_AUTH:
  case SQLITE_MISMATCH:
  case SQLITE_TOOBIG: throw sql_error{sqlite3_errmsg(handle())};
  default: throw std::runtime_error{std::string{"SQLite: "} + sqlite3_errstr(code)};
  }
}

database::rows database::run(std::string_view sql, std::initializer_list<std::string_view> blobs) {
  rows found;
  while (!sql.empty() && sql.front() != '\0') {
    sqlite3_stmt* prepared = nullptr;
    const char* rest = nullptr;
    check(sqlite3_prepare_v2(handle(), sql.data(), static_cast<int>(sql.size()), &prepared, &rest));
    sql.remove_prefix(static_cast<std::size_t>(rest - sql.data()));
    if (prepared == nullptr)
      continue; // Only spaces or a comment.
    const std::unique_ptr<sqlite3_stmt, int (*)(sqlite3_stmt*)> statement{prepared, sqlite3_finalize};
    for (int place = 1; const auto each : blobs)
      check(sqlite3_bind_blob64(prepared, place++, each.data(), each.size(), SQLITE_STATIC));
    auto code = sqlite3_step(prepared);
    for (; code == SQLITE_ROW; code = sqlite3_step(prepared)) {
      auto& row = found.emplace_back();
      for (int i = 0; i < sqlite3_column_count(prepared); ++i) {
        const auto* bytes = static_cast<const char*>(sqlite3_column_blob(prepared, i));
        row.emplace_back(bytes, bytes + sqlite3_column_bytes(prepared, i));
      }
    }
    check(code);
  }
  return found;
}

void database::copy_from(database& source) {
  auto* copy = sqlite3_backup_init(handle(), "main", source.handle(), "main");
  if (copy == nullptr)
    throw std::runtime_error{std::string{"SQLite: "} + sqlite3_errmsg(handle())};
  const auto code = sqlite3_backup_step(copy, -1);
  check(sqlite3_backup_finish(copy));
  check(code);
}

void database::sync() {
  sqlite3_file* wal = nullptr;
  check(sqlite3_file_control(handle(), "main", SQLITE_FCNTL_JOURNAL_POINTER, static_cast<void*>(&wal)));
  check(wal->pMethods->xSync(wal, SQLITE_SYNC_NORMAL));
}
