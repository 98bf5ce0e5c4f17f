#include "messages/snapshot_content.hpp"

#include "messages/mutant.hpp"
#include "messages/wire.hpp"

#include <algorithm>
#include <optional>
#include <stdexcept>
#include <utility>

namespace troupe {

namespace {

constexpr std::string_view magic = "TROUPSTA";
constexpr std::uint32_t newest_content_version = 3;
constexpr std::size_t before_sections = 8 + 4 + 4;
constexpr std::size_t checksum_bytes = 4;
/// More than any head will ever need; damaged lengths end here.
constexpr std::size_t most_section_bytes = std::size_t{64} << 20;
constexpr std::size_t chunk_bytes = std::size_t{256} << 10;

enum class section : std::uint8_t {
  configuration = 1,
  sessions = 2,
  layout = 3,
  level = 4,
  members = 5,
  agenda = 6,
  omitted_state = 7,
  offsets = 8
};

std::uint32_t content_version_of(const snapshot_head& head) {
  return head.offsets != log_offsets{} ? 3 : head.level < 2 ? 1 : 2;
}

void put_section(std::string& out, section type, std::string_view content) {
  wire_writer{out}.put(static_cast<std::uint8_t>(type)).put(static_cast<std::uint32_t>(content.size()));
  out += content;
}

void put_peers(std::string& out, const std::vector<peer_id>& peers) {
  wire_writer to{out};
  to.put(static_cast<std::uint32_t>(peers.size()));
  for (const auto id : peers)
    to.put(id.value());
}

std::vector<peer_id> take_peers(wire_reader& in) {
  const auto count = in.take<std::uint32_t>();
  std::vector<peer_id> peers;
  for (std::uint32_t i = 0; i < count && in.sound(); ++i)
    peers.emplace_back(in.take<std::uint64_t>());
  return peers;
}

/// The content of the section that comes next; nothing if another comes.
std::optional<wire_reader> take_section(wire_reader& in, section type) {
  if (in.take<std::uint8_t>() != static_cast<std::uint8_t>(type))
    return std::nullopt;
  const auto content = in.take_bytes(in.take<std::uint32_t>());
  return in.sound() ? std::optional{wire_reader{content}} : std::nullopt;
}

bool is_next(wire_reader in, section type) {
  return in.left() > 0 && in.take<std::uint8_t>() == static_cast<std::uint8_t>(type);
}

/// A head whose agenda is not read yet.
struct decoded_sections : snapshot_head {
  std::uint64_t agenda_bytes = 0;
};

std::optional<decoded_sections> decode_sections(std::string_view bytes) {
  wire_reader in{bytes};
  decoded_sections head;
  auto members = take_section(in, section::configuration);
  if (!members)
    return std::nullopt;
  head.members = {take_peers(*members), take_peers(*members), take_peers(*members)};
  auto sessions = take_section(in, section::sessions);
  auto table = sessions ? session_table::decode(sessions->take_bytes(sessions->left())) : std::nullopt;
  if (!table)
    return std::nullopt;
  head.sessions = std::move(*table);
  auto layout = take_section(in, section::layout);
  if (!layout)
    return std::nullopt;
  for (auto left = layout->take<std::uint32_t>(); left > 0 && layout->sound(); --left)
    head.layout.push_back(layout->take<std::uint64_t>());
  auto version = take_section(in, section::level);
  if (!version)
    return std::nullopt;
  head.level = version->take<std::uint32_t>();
  if (is_next(in, section::members)) {
    auto changed = take_section(in, section::members);
    head.changed_members = changed ? decode_membership(changed->take_bytes(changed->left())) : std::nullopt;
    if (!head.changed_members)
      return std::nullopt;
  }
  if (is_next(in, section::agenda)) {
    auto size = take_section(in, section::agenda);
    head.agenda_bytes = size ? size->take<std::uint64_t>() : 0;
    if (!size || !size->complete())
      return std::nullopt;
  }
  head.omits_state = is_next(in, section::omitted_state) && take_section(in, section::omitted_state).has_value();
  if (is_next(in, section::offsets)) {
    auto offsets = take_section(in, section::offsets).value_or(wire_reader{{}});
    head.offsets = take_offsets(offsets);
    if (!offsets.complete())
      return std::nullopt;
  }
  const bool is_whole = members->complete() && sessions->complete() && layout->complete() && version->complete();
  return is_whole && in.complete() ? std::optional{std::move(head)} : std::nullopt;
}

[[noreturn]] void refuse(const snapshot_mark& what, const std::string& why) {
  // Content that lies in memory has no place.
  const auto place = what.at.index == log_index{} ? "" : "at index " + std::to_string(what.at.index.value()) + " ";
  throw std::runtime_error{"the snapshot " + place + why};
}

} // namespace

std::string encode(const snapshot_head& head) {
  std::string members;
  put_peers(members, head.members.incoming);
  put_peers(members, head.members.outgoing);
  put_peers(members, head.members.learners);
  std::string layout;
  wire_writer{layout}.put(static_cast<std::uint32_t>(head.layout.size()));
  for (const auto each : head.layout)
    wire_writer{layout}.put(each);
  std::string version;
  wire_writer{version}.put(head.level);
  std::string sections;
  put_section(sections, section::configuration, members);
  put_section(sections, section::sessions, (TROUPE_MUTANT(C3) ? session_table{} : head.sessions).encode());
  if (!TROUPE_MUTANT(S8))
    put_section(sections, section::layout, layout);
  put_section(sections, section::level, version);
  if (head.changed_members)
    put_section(sections, section::members, encode(*head.changed_members));
  if (!head.agenda.empty()) {
    std::string size;
    wire_writer{size}.put(std::uint64_t{head.agenda.size()});
    put_section(sections, section::agenda, size);
  }
  if (head.omits_state)
    put_section(sections, section::omitted_state, {});
  if (head.offsets != log_offsets{}) {
    std::string offsets;
    put_offsets(offsets, head.offsets);
    put_section(sections, section::offsets, offsets);
  }
  std::string bytes{magic};
  wire_writer{bytes}.put(content_version_of(head)).put(static_cast<std::uint32_t>(sections.size()));
  return bytes + sections + head.agenda;
}

std::size_t missing_head_bytes(std::string_view first_bytes) {
  if (first_bytes.size() < before_sections)
    return before_sections - first_bytes.size();
  const std::size_t size = wire_reader{first_bytes.substr(before_sections - 4)}.take<std::uint32_t>();
  return size > most_section_bytes ? 0 : size - std::min(size, first_bytes.size() - before_sections);
}

std::string read_head(snapshot_reader& snapshot) {
  std::string head;
  while (head.size() < snapshot.mark().size_bytes && missing_head_bytes(head) > 0)
    head += snapshot.read(head.size(), missing_head_bytes(head));
  return head;
}

std::optional<membership> membership_in(std::string_view first_bytes) {
  wire_reader in{first_bytes};
  static_cast<void>(in.take_bytes(magic.size() + sizeof newest_content_version));
  const auto head = decode_sections(in.take_bytes(in.take<std::uint32_t>()));
  return head ? head->changed_members : std::nullopt;
}

snapshot_content::snapshot_content(std::string head, std::shared_ptr<chunk_source> state)
    : head_{std::move(head)}, state_{std::move(state)} {}

std::string snapshot_content::next_chunk() {
  std::string chunk;
  switch (next_) {
  case part::head:
    chunk = std::move(head_);
    next_ = part::state;
    break;
  case part::state:
    chunk = state_->next_chunk();
    if (!chunk.empty())
      break;
    wire_writer{chunk}.put(checksum_);
    next_ = part::end;
    return chunk;
  case part::end: return chunk;
  }
  checksum_ = crc32c(chunk, checksum_);
  return chunk;
}

snapshot_state::snapshot_state(std::shared_ptr<snapshot_reader> reader) : reader_{std::move(reader)} {
  const auto& what = reader_->mark();
  if (what.size_bytes < before_sections + checksum_bytes)
    refuse(what, "is too short to be one");
  const auto begin = reader_->read(0, before_sections);
  wire_reader in{begin};
  const auto name = in.take_bytes(magic.size());
  const auto version = in.take<std::uint32_t>();
  const auto size = in.take<std::uint32_t>();
  if (name != magic)
    refuse(what, "does not begin as one");
  if (version == 0 || version > newest_content_version)
    refuse(what,
           "has content of version " + std::to_string(version) + "; this program reads versions 1 to "
               + std::to_string(newest_content_version));
  if (size > most_section_bytes || size > what.size_bytes - before_sections - checksum_bytes)
    refuse(what, "claims more sections than it has bytes");
  const auto sections = size == 0 ? std::string{} : reader_->read(before_sections, size);
  auto head = decode_sections(sections);
  if (!head)
    refuse(what, "lacks a mandatory section: members, sessions, layout or feature level");
  if (version != content_version_of(*head))
    refuse(what, "has a feature level that does not fit its content version");
  at_ = before_sections + size;
  if (head->agenda_bytes > what.size_bytes - at_ - checksum_bytes)
    refuse(what, "claims more effects and timers than it has bytes");
  checksum_ = crc32c(sections, crc32c(begin));
  if (head->agenda_bytes > 0) {
    head->agenda = reader_->read(at_, static_cast<std::size_t>(head->agenda_bytes));
    checksum_ = crc32c(head->agenda, checksum_);
    at_ += head->agenda_bytes;
  }
  head_ = *std::move(head);
  saved_version = version_in(head_.level);
  expected_bytes = what.size_bytes - at_ - checksum_bytes;
}

std::string snapshot_state::next_chunk() {
  const auto& what = reader_->mark();
  const auto end = what.size_bytes - checksum_bytes;
  if (at_ < end) {
    auto chunk = reader_->read(at_, static_cast<std::size_t>(std::min<std::uint64_t>(end - at_, chunk_bytes)));
    checksum_ = crc32c(chunk, checksum_);
    at_ += chunk.size();
    return chunk;
  }
  const auto claimed = reader_->read(end, checksum_bytes);
  if (wire_reader{claimed}.take<std::uint32_t>() != checksum_)
    refuse(what, "does not match its checksum");
  return {};
}

void content_check::take(std::string_view bytes) {
  const auto counted = size_bytes_ < checksum_bytes ? 0 : size_bytes_ - checksum_bytes;
  const auto before = seen_bytes_ < counted ? std::min<std::uint64_t>(counted - seen_bytes_, bytes.size()) : 0;
  checksum_ = crc32c(bytes.substr(0, static_cast<std::size_t>(before)), checksum_);
  claimed_ += bytes.substr(static_cast<std::size_t>(before)).substr(0, checksum_bytes);
  seen_bytes_ += bytes.size();
}

bool content_check::is_whole() const {
  return seen_bytes_ == size_bytes_ && claimed_.size() == checksum_bytes
      && wire_reader{claimed_}.take<std::uint32_t>() == checksum_;
}

} // namespace troupe
