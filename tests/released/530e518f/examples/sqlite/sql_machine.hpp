// An SQLite database as a state machine on disk. Commands and queries are SQL.
#pragma once

#include "database.hpp"

#include <troupe/state_machine.hpp>

/// A transaction is always open, and only `store_checkpoint` commits it.
class sql_machine final : public troupe::state_machine {
public:
  explicit sql_machine(std::string path);

  std::size_t apply(std::span<const troupe::command> commands, troupe::answer_list& answers) override;
  void query(std::string_view sql, troupe::answer_list& answers) override;

  std::optional<troupe::state_checkpoint> stored_checkpoint() override;
  void store_checkpoint(const troupe::state_checkpoint& checkpoint, bool must_sync) override;

  std::unique_ptr<troupe::state_view> save() override;
  std::unique_ptr<troupe::built_state> build(troupe::chunk_source& chunks) override;
  void load(troupe::chunk_source& chunks) override { build(chunks)->take_place(); }

private:
  class received_file;

  std::string apply_one(std::string_view sql);

  std::string path_;
  database db_{path_};
  std::vector<std::string> uncommitted_; ///< The commands in the open transaction.
};
