#include "app/cli/backup/retention.hpp"

#include "app/cli/backup/rdb_checksum.hpp"

#include <algorithm>
#include <array>
#include <ctime>
#include <fstream>

namespace troupe::backup {

namespace {

bool is_dated_name(std::string name) {
  std::ranges::replace_if(
      name, [](char each) { return each >= '0' && each <= '9'; }, '0');
  return name == "troupe-00000000T000000.000Z.rdb";
}

/// Only Troupe's RDB files have this remark in their head.
bool is_written_by_troupe(const std::filesystem::path& file) {
  std::string head(128, '\0');
  std::ifstream{file, std::ios::binary}.read(head.data(), static_cast<std::streamsize>(head.size()));
  return head.starts_with("REDIS") && head.find("troupe-index") != head.npos;
}

bool has_right_checksum(const std::filesystem::path& file) {
  std::ifstream in{file, std::ios::binary};
  std::string piece(std::size_t{1} << 20, '\0');
  rdb_checksum checksum;
  while (in.read(piece.data(), static_cast<std::streamsize>(piece.size())).gcount() > 0)
    checksum.add({piece.data(), static_cast<std::size_t>(in.gcount())});
  return checksum.matches();
}

} // namespace

std::string dated_name(std::chrono::system_clock::time_point time) {
  const auto milliseconds = time.time_since_epoch() / std::chrono::milliseconds{1};
  const std::time_t seconds = milliseconds / 1000;
  std::tm parts{};
  ::gmtime_r(&seconds, &parts);
  std::array<char, 64> text{};
  const auto size = std::strftime(text.data(), text.size(), "troupe-%Y%m%dT%H%M%S.", &parts);
  return std::string{text.data(), size} + std::to_string(1000 + milliseconds % 1000).substr(1) + "Z.rdb";
}

older_backups review_backups(const std::filesystem::path& newest, std::uint64_t keep) {
  std::vector<std::filesystem::path> others;
  for (const auto& each : std::filesystem::directory_iterator{newest.parent_path()})
    if (const auto name = each.path().filename(); name != newest.filename() && is_dated_name(name.string())
        && std::filesystem::is_regular_file(each.symlink_status()) && is_written_by_troupe(each.path()))
      others.push_back(each.path());
  std::ranges::sort(others);
  std::vector<std::filesystem::path> damaged;
  for (std::uint64_t kept = 1; kept < keep && !others.empty(); others.pop_back())
    if (has_right_checksum(others.back()))
      ++kept;
    else
      damaged.push_back(others.back());
  return {std::move(others), std::move(damaged)};
}

} // namespace troupe::backup
