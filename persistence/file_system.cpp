#include "persistence/file_system.hpp"

namespace troupe {

std::string directory_of(const std::string& path) {
  const auto slash = path.rfind('/');
  if (slash == std::string::npos)
    return ".";
  return slash == 0 ? "/" : path.substr(0, slash);
}

std::string read_whole(file_system& files, const std::string& path) {
  const auto source = files.open(path, open_mode::read);
  std::string bytes(source->size(), '\0');
  bytes.resize(source->read_at(0, bytes));
  return bytes;
}

void replace_durably(file_system& files, const std::string& path, std::string_view bytes) {
  const auto draft = path + ".tmp";
  try {
    const auto target = files.open(draft, open_mode::create);
    target->write_at(0, bytes);
    target->sync_data();
    files.rename(draft, path);
  } catch (const io_error& failure) {
    // Half a draft would take what room there is.
    if (failure.fault() != disk_fault::none)
      discard_file(files, draft);
    throw;
  }
  files.sync_directory(directory_of(path));
}

bool renew(file_system& files, std::unique_ptr<file>& target, bool has_unreadable_block,
           const std::function<void()>& replace) {
  if (!has_unreadable_block && target->is_overwritten_in_place())
    return false;
  const auto path = target->path();
  bool is_replaced = true;
  if (has_unreadable_block)
    replace();
  else
    is_replaced = if_room(replace);
  if (!is_replaced) // It may have failed after its rename.
    files.sync_directory(directory_of(path));
  target = files.open(path, open_mode::update);
  return is_replaced;
}

void sync_file(file_system& files, const std::string& path) {
  files.open(path, open_mode::read)->sync_data();
}

void discard_file(file_system& files, const std::string& path) {
  if (files.exists(path))
    unless_full([&] { files.remove(path); });
}

} // namespace troupe
