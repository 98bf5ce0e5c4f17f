#include "persistence/errors.hpp"

#include "messages/disk_space.hpp"

#include <cerrno>
#include <system_error>
#include <utility>

namespace troupe {

namespace {

std::string advised(const std::string& reason, const std::string& remedy) {
  return remedy.empty() ? reason : reason + ". " + remedy;
}

disk_fault fault_of_number(int number) {
  switch (number) {
  case ENOSPC: return disk_fault::no_space;
  case EDQUOT: return disk_fault::quota;
  case EMFILE:
  case ENFILE: return disk_fault::no_descriptors;
  case EFBIG: return disk_fault::file_too_large;
  default: return disk_fault::none;
  }
}

} // namespace

io_error::io_error(std::string operation, std::string path, int number)
    : io_error{std::move(operation), std::move(path), number, fault_of_number(number)} {}

io_error::io_error(std::string operation, std::string path, int number, disk_fault fault)
    : std::runtime_error{"cannot " + operation + " " + path + ": "
                         + (fault == disk_fault::no_inodes ? "No inodes left on device"
                                                           : std::generic_category().message(number))},
      operation_{std::move(operation)}, path_{std::move(path)}, number_{number}, fault_{fault} {}

bool io_error::is_lack_of_room() const {
  return fault_ != disk_fault::none && !is_resource_limit(fault_);
}

bool io_error::can_wait() const {
  return fault_ != disk_fault::none || number_ == ENOENT;
}

disk_fault& last_disk_fault() {
  thread_local disk_fault last = disk_fault::none;
  return last;
}

bool io_error::is_unreadable() const {
  return number_ == EIO || number_ == EBADMSG || number_ == EUCLEAN || number_ == ENODATA;
}

storage_error::storage_error(std::string file, std::optional<std::uint64_t> offset, std::string reason, damage kind,
                             std::optional<lsn_range> records, const std::string& remedy)
    : std::runtime_error{file + (offset ? " at offset " + std::to_string(*offset) : "") + ": "
                         + advised(reason, remedy)},
      file_{std::move(file)}, offset_{offset}, reason_{std::move(reason)}, why_{advised(reason_, remedy)}, kind_{kind},
      records_{records} {}

storage_error::storage_error(std::string file, std::uint64_t offset, std::string reason, damage kind,
                             std::optional<lsn_range> records, const std::string& remedy)
    : storage_error{std::move(file), std::optional{offset}, std::move(reason), kind, records, remedy} {}

storage_error::storage_error(std::string file, std::string reason, damage kind, std::optional<lsn_range> records,
                             const std::string& remedy)
    : storage_error{std::move(file), std::nullopt, std::move(reason), kind, records, remedy} {}

} // namespace troupe
