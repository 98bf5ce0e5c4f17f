#include "sql_machine.hpp"

#include <troupe/storage.hpp>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <limits>

namespace {

/// Keeps a client's SQL away from the open transaction, the checkpoint, and all that is not in the file.
int authorize_command(void*, int action, const char* first, const char* second, const char* schema, const char*) {
  const auto is = [](const char* name, const char* than) {
    return name != nullptr && sqlite3_stricmp(name, than) == 0;
  };
  const bool is_refused = action == SQLITE_TRANSACTION || action == SQLITE_SAVEPOINT || action == SQLITE_PRAGMA
      || action == SQLITE_ATTACH || action == SQLITE_DETACH || is(first, "troupe_checkpoint")
      || is(second, "troupe_checkpoint") || (action == SQLITE_INSERT && is(schema, "temp"));
  return is_refused ? SQLITE_DENY : SQLITE_OK;
}

int authorize_query(void*, int action, const char* first, const char* second, const char* schema, const char* view) {
  const bool reads =
      action == SQLITE_SELECT || action == SQLITE_READ || action == SQLITE_FUNCTION || action == SQLITE_RECURSIVE;
  return reads ? authorize_command(nullptr, action, first, second, schema, view) : SQLITE_DENY;
}

/// Returns the rows as one line.
std::string run_for_client(database& db, std::string_view sql, decltype(&authorize_command) authorize) {
  sqlite3_set_authorizer(db.handle(), authorize, nullptr);
  const auto lift = [](sqlite3* handle) { sqlite3_set_authorizer(handle, nullptr, nullptr); };
  const std::unique_ptr<sqlite3, decltype(lift)> until_return{db.handle(), lift};
  std::string line = "ok";
  for (const auto& row : db.run(sql))
    for (const auto& value : row)
      line += (&value == &row.front() ? ' ' : '|') + value;
  return line;
}

/// Refuses the highest rowid. After it SQLite draws rowids at random, or fails as if the disk were full.
std::string run_command(database& db, std::string_view sql) {
  bool has_highest = false;
  const auto watch = [](void* found, int, const char*, const char*, sqlite3_int64 rowid) {
    if (rowid == std::numeric_limits<sqlite3_int64>::max())
      *static_cast<bool*>(found) = true;
  };
  sqlite3_update_hook(db.handle(), watch, &has_highest);
  const auto lift = [](sqlite3* handle) { sqlite3_update_hook(handle, nullptr, nullptr); };
  const std::unique_ptr<sqlite3, decltype(lift)> until_return{db.handle(), lift};
  try {
    if (auto line = run_for_client(db, sql, authorize_command); !has_highest)
      return line;
  } catch (const std::runtime_error&) {
    if (!has_highest)
      throw;
  }
  throw sql_error{"the highest rowid would make later ones random: use a lower one"};
}

/// These functions would give each replica another result.
void refuse_nondeterminism(database& db) {
  const auto refuse = [](sqlite3_context* call, int, sqlite3_value**) {
    sqlite3_result_error(call, "this function is not deterministic: pass its value instead", -1);
  };
  for (const auto* name : {"random", "randomblob", "date", "time", "datetime", "julianday", "unixepoch", "strftime",
                           "timediff", "current_date", "current_time", "current_timestamp", "changes", "total_changes",
                           "last_insert_rowid", "sqlite_version", "sqlite_source_id"})
    sqlite3_create_function(db.handle(), name, -1, SQLITE_UTF8, nullptr, refuse, nullptr, nullptr);
  sqlite3_drop_modules(db.handle(), nullptr);
}

/// Commands need room beside a copy. After `out_of_space` the node serves on, and tries the copy again later.
void require_room(const std::string& beside, std::uint64_t bytes) {
  const auto wanted = bytes + std::min<std::uint64_t>(bytes, 16 << 20);
  if (std::filesystem::space(beside).available < wanted)
    throw troupe::out_of_space{"a copy of the database needs " + std::to_string(wanted) + " free bytes beside "
                               + beside};
}

/// A second connection whose read transaction keeps the state. Another thread copies it while commands go on.
class database_view final : public troupe::state_view {
public:
  explicit database_view(const std::string& path) : source_{path}, path_{path} {
    source_->run("BEGIN; SELECT count(*) FROM troupe_checkpoint");
  }

  std::string next_chunk() override {
    if (source_) {
      std::filesystem::remove(copy_path_);
      const auto size = source_->run("SELECT page_count * page_size FROM pragma_page_count, pragma_page_size");
      require_room(path_, std::stoull(size[0][0]));
      try {
        database{copy_path_}.copy_from(*source_);
      } catch (const std::runtime_error&) {
        std::filesystem::remove(copy_path_);
        throw;
      }
      source_.reset();
      copy_.open(copy_path_, std::ios::binary);
      std::filesystem::remove(copy_path_);
    }
    std::string chunk(std::size_t{1} << 20, '\0');
    if (!copy_.read(chunk.data(), static_cast<std::streamsize>(chunk.size())) && !copy_.eof())
      throw std::runtime_error{"cannot read " + copy_path_};
    chunk.resize(static_cast<std::size_t>(copy_.gcount()));
    return chunk;
  }

private:
  std::optional<database> source_;
  std::string path_;
  std::string copy_path_ = path_ + ".outgoing";
  std::ifstream copy_;
};

} // namespace

sql_machine::sql_machine(std::string path) : path_{std::move(path)} {
  db_.run("PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL;"
          "CREATE TABLE IF NOT EXISTS troupe_checkpoint(id INTEGER PRIMARY KEY, entry, node_state); BEGIN");
  refuse_nondeterminism(db_);
}

std::size_t sql_machine::apply(std::span<const troupe::command> commands, troupe::answer_list& answers) {
  std::size_t done = 0;
  do
    answers.add(apply_one(commands[done].content));
  while (++done < commands.size() && !answers.is_full());
  return done;
}

std::string sql_machine::apply_one(std::string_view sql) {
  db_.run("SAVEPOINT command");
  std::string answer;
  try {
    answer = run_command(db_, sql);
    uncommitted_.emplace_back(sql);
  } catch (const sql_error& error) {
    answer = std::string{"error: "} + error.what();
    if (sqlite3_get_autocommit(db_.handle()) != 0) { // ON CONFLICT ROLLBACK has undone the earlier commands, too.
      db_.run("BEGIN");
      for (const auto& each : uncommitted_)
        db_.run(each);
      return answer;
    }
    db_.run("ROLLBACK TO command");
  }
  db_.run("RELEASE command");
  return answer;
}

void sql_machine::query(std::string_view sql, troupe::answer_list& answers) try {
  answers.add(run_for_client(db_, sql, authorize_query));
} catch (const sql_error& error) {
  answers.add(std::string{"error: "} + error.what());
}

std::optional<troupe::state_checkpoint> sql_machine::stored_checkpoint() {
  const auto found = db_.run("SELECT entry, node_state FROM troupe_checkpoint");
  if (found.empty())
    return troupe::state_checkpoint{};
  return troupe::state_checkpoint{troupe::log_index{std::stoull(found[0][0])}, found[0][1]};
}

void sql_machine::store_checkpoint(const troupe::state_checkpoint& checkpoint, bool must_sync) {
  db_.run("REPLACE INTO troupe_checkpoint VALUES(1, CAST(? AS INTEGER), ?)",
          {std::to_string(checkpoint.index.value()), checkpoint.node_state});
  db_.run("COMMIT; BEGIN");
  uncommitted_.clear();
  if (must_sync)
    db_.sync();
}

std::unique_ptr<troupe::state_view> sql_machine::save() {
  return std::make_unique<database_view>(path_);
}

/// A leader's database, with its checkpoint. So it may replace this one in a transaction of its own.
class sql_machine::received_file final : public troupe::built_state {
public:
  received_file(sql_machine& machine, troupe::chunk_source& chunks) : machine_{machine} {
    std::ofstream file{path_, std::ios::binary};
    require_room(machine_.path_, 2 * chunks.expected_bytes); // `take_place` copies this file into the WAL.
    for (auto chunk = chunks.next_chunk(); !chunk.empty(); chunk = chunks.next_chunk())
      file << chunk;
    if (!file.flush())
      throw std::runtime_error{"cannot write " + path_};
  }

  void take_place() override {
    machine_.db_.run("ROLLBACK");
    machine_.uncommitted_.clear();
    {
      database received{path_};
      machine_.db_.copy_from(received);
    }
    machine_.db_.run("BEGIN");
    std::filesystem::remove(path_);
  }

private:
  sql_machine& machine_;
  std::string path_ = machine_.path_ + ".incoming";
};

std::unique_ptr<troupe::built_state> sql_machine::build(troupe::chunk_source& chunks) {
  return std::make_unique<received_file>(*this, chunks);
}
