#include "app/cli/backup/backup_label.hpp"

#include "app/commands/rdb/dump_bytes.hpp"
#include "app/commands/rdb/rdb_marks.hpp"
#include "app/commands/rdb/rdb_writer.hpp"

#include <sstream>

namespace troupe::backup {

namespace {

constexpr std::size_t key_count_bytes = 8;

/// Returns the bytes of a remark up to its text.
std::string remark_named(std::string_view name) {
  std::string bytes(1, static_cast<char>(commands::rdb_mark::remark));
  commands::dump::append_string(bytes, name);
  return bytes;
}

std::size_t place_of_index(std::string_view head) {
  return head.substr(0, label_bytes).find(remark_named("troupe-index"));
}

} // namespace

bool is_written_by_troupe(std::string_view head) {
  return head.starts_with(commands::rdb_magic) && place_of_index(head) != std::string_view::npos;
}

std::string with_origin(std::string_view head, const backup_origin& origin) {
  auto remark = remark_named("troupe-origin");
  commands::dump::append_string(remark, origin.cluster + ' ' + std::to_string(origin.index));
  return is_written_by_troupe(head) ? std::string{head}.insert(place_of_index(head), remark) : std::string{head};
}

std::optional<backup_origin> origin_in(std::string_view head) {
  const auto name = remark_named("troupe-origin");
  const auto before = head.substr(0, place_of_index(head));
  const auto at = before.find(name);
  if (at == std::string_view::npos || at + name.size() >= before.size())
    return std::nullopt;
  std::istringstream text{std::string{before.substr(at + name.size() + 1)}}; // Behind the byte of its length.
  backup_origin found;
  return text >> found.cluster >> found.index ? std::optional{found} : std::nullopt;
}

bool has_users(std::string_view head) {
  constexpr std::size_t most_bytes = 1024; // Only a few short remarks come before.
  return head.substr(0, most_bytes).find(remark_named(commands::users_remark)) != std::string_view::npos;
}

std::string remark_of_keys(std::uint64_t keys) {
  auto remark = remark_named("troupe-keys");
  commands::dump::append_length(remark, key_count_bytes);
  commands::dump::append_number(remark, keys, key_count_bytes);
  return remark;
}

std::optional<std::uint64_t> keys_in(std::string_view tail) {
  const auto size = remark_of_keys(0).size();
  if (tail.size() < size + commands::rdb_writer::end_bytes)
    return std::nullopt;
  const auto remark = tail.substr(tail.size() - size - commands::rdb_writer::end_bytes, size);
  const auto keys = commands::dump::number_at(remark, size - key_count_bytes, key_count_bytes);
  return remark == remark_of_keys(keys) ? std::optional{keys} : std::nullopt;
}

} // namespace troupe::backup
