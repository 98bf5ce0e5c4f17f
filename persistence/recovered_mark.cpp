#include "persistence/recovered_mark.hpp"

#include "messages/wire.hpp"
#include "persistence/errors.hpp"
#include "troupe/entry.hpp"

namespace troupe {

namespace {

std::string recovered_mark_content(log_position last) {
  std::string bytes;
  wire_writer out{bytes};
  out.put(last.term.value()).put(last.index.value());
  out.put(crc32c(bytes));
  return bytes;
}

} // namespace

std::string recovered_mark(const std::string& directory) {
  return directory + "/recovered";
}

void write_recovered_mark(file_system& files, const std::string& directory, log_position last) {
  replace_durably(files, recovered_mark(directory), recovered_mark_content(last));
}

std::optional<log_position> read_recovered_mark(file_system& files, const std::string& directory) {
  const auto path = recovered_mark(directory);
  if (!files.exists(path))
    return std::nullopt;
  const auto bytes = read_whole(files, path);
  wire_reader in{bytes};
  const log_position last{term_number{in.take<std::uint64_t>()}, log_index{in.take<std::uint64_t>()}};
  if (bytes != recovered_mark_content(last))
    throw storage_error{path,
                        "is damaged. Copy that file from another member. If a member runs with the same state files "
                        "and has removed its own, delete this one",
                        damage::none};
  return last;
}

void remove_recovered_mark(file_system& files, const std::string& directory) {
  if (const auto path = recovered_mark(directory); files.exists(path)) {
    files.remove(path);
    files.sync_directory(directory);
  }
}

} // namespace troupe
