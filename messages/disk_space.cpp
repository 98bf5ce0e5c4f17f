#include "messages/disk_space.hpp"

#include "messages/text.hpp"
#include "troupe/storage.hpp"

#include <cstddef>

namespace troupe {

namespace {

struct fault_wording {
  std::string_view name;
  std::string_view of_one = "is full";
  std::string_view of_several = "are full";
};

fault_wording wording_of_fault(disk_fault fault) {
  switch (fault) {
  case disk_fault::none: return {"none"};
  case disk_fault::no_space: break;
  case disk_fault::no_inodes: return {"no_inodes", "has no free inodes", "have no free inodes"};
  case disk_fault::quota: return {"quota", "has reached its quota", "have reached their quotas"};
  case disk_fault::missing_files:
    return {"missing_files", "has lost files that a restart needs", "have lost files that a restart needs"};
  case disk_fault::no_descriptors:
    return {"no_descriptors", "is out of reach for lack of file descriptors",
            "are out of reach for lack of file descriptors"};
  case disk_fault::file_too_large:
    return {"file_too_large", "refuses a file above the size limit", "refuse files above the size limit"};
  }
  return {"no_space"};
}

} // namespace

void require_margin(std::uint64_t free_bytes, std::uint64_t written_bytes, std::uint64_t more_bytes) {
  constexpr std::uint64_t mebibyte = 1 << 20;
  const auto copy_bytes = written_bytes + more_bytes;
  const auto margin = std::min(copy_bytes, std::clamp(copy_bytes / 8, 16 * mebibyte, 1024 * mebibyte));
  if (free_bytes != 0 && free_bytes < more_bytes + margin)
    throw out_of_space{"the copy of the state is abandoned after " + text(written_bytes) + " bytes, to leave the last "
                       + text(free_bytes)
                       + " to the state machine. Make room for the whole copy, and an eighth or 16 MiB more. A "
                         "receiver also needs room for the state that it loads"};
}

std::string_view name_of(disk_fault fault) {
  return wording_of_fault(fault).name;
}

std::string_view in_words(disk_fault fault) {
  return wording_of_fault(fault).of_one;
}

std::string disks_in_words(const std::map<peer_id, disk_fault>& faults) {
  std::map<disk_fault, std::vector<peer_id>> alike;
  for (const auto& [id, fault] : faults)
    alike[std::max(fault, disk_fault::no_space)].push_back(id);
  std::string words;
  for (const auto& [fault, ids] : alike) {
    const bool is_one = ids.size() == 1;
    words.append(words.empty() ? "" : ", and ").append(is_one ? "the disk of node " : "the disks of nodes ");
    words.append(text(ids.front()));
    for (std::size_t i = 1; i < ids.size(); ++i)
      words.append(i + 1 == ids.size() ? " and " : ", ").append(text(ids[i]));
    words.append(" ").append(is_one ? in_words(fault) : wording_of_fault(fault).of_several);
  }
  return words;
}

} // namespace troupe
