#include "app/cli/node/join_mark.hpp"

#include "actors/log_quotes.hpp"
#include "actors/logging.hpp"
#include "persistence/data_directory.hpp"

#include <stdexcept>

namespace troupe {

namespace {

bool has_yet_to_join(file_system& files, const node_settings& settings) {
  const auto noted = data_directory::read_identity(files, settings.data_directory);
  if (noted && noted->changed_members.version > 0)
    return !noted->ticket.empty();
  return settings.ticket.has_value();
}

} // namespace

join_mark::join_mark(file_system& files, const node_settings& settings)
    : files_{files}, path_{settings.data_directory + "/joining"}, is_set_{has_yet_to_join(files, settings)
                                                                          || files.exists(path_)} {}

void join_mark::store() const {
  if (is_set_ && !files_.exists(path_))
    replace_durably(files_, path_, {});
}

void join_mark::clear() const try { discard_file(files_, path_); } catch (const std::runtime_error& failure) {
  logs().warn("event=join_mark_kept why={}", in_log_quotes(failure.what()));
}

} // namespace troupe
