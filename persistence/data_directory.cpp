#include "persistence/data_directory.hpp"

#include "messages/host_name.hpp"
#include "messages/shard_map.hpp"
#include "messages/mutant.hpp"
#include "messages/terms.hpp"
#include "persistence/given_up.hpp"
#include "persistence/readable_part.hpp"
#include "persistence/segment.hpp"
#include "persistence/unused_log.hpp"
#include "troupe/assert.hpp"
#include "troupe/entry.hpp"

#include <algorithm>
#include <cctype>
#include <charconv>
#include <cinttypes>
#include <cstdio>
#include <optional>
#include <string_view>
#include <utility>

namespace troupe {

namespace {

constexpr std::string_view first_line = "troupe data directory, format ";
constexpr std::string_view format = "1";
/// The format of a directory that records founding progress. Older programs refuse it.
constexpr std::string_view founding_format = "2";
/// Of a directory whose log may have configuration entries, which older programs would ignore.
constexpr std::string_view members_format = "3";
/// Of a directory that has promised a feature level, whose entries older programs would take for damage.
constexpr std::string_view level_format = "4";
/// Of a directory whose effects have an id floor, which needs no feature level.
constexpr std::string_view id_floor_format = "5";
constexpr std::size_t longest_cluster_name = 128;

std::string list_of(const std::vector<peer_id>& members) {
  std::string text;
  for (const auto id : members)
    text += (text.empty() ? "" : ",") + std::to_string(id.value());
  return text;
}

std::string in_digits(start_id_type start_id) {
  char digits[17];
  std::snprintf(digits, sizeof digits, "%016" PRIx64, start_id);
  return digits;
}

std::string list_of(const recent_start_ids& start_ids) {
  std::string text;
  for (const auto start_id : start_ids)
    text += (text.empty() ? "" : ",") + in_digits(start_id);
  return text;
}

std::string in_words(const data_directory::known_disk& disk) {
  const auto parts = disk.refused != 0 ? 3 : disk.start_id != 0 ? 2 : disk.boot != 0 ? 1 : 0;
  return to_string(disk.uuid) + (parts < 1 ? "" : ":" + std::to_string(disk.boot))
      + (parts < 2 ? "" : ":" + in_digits(disk.start_id)) + (parts < 3 ? "" : ":" + in_digits(disk.refused));
}

std::string encode(const data_directory::content& content) {
  std::string text{first_line};
  const bool has_changed = content.changed_members.version > 0;
  const bool has_promise = content.promised_level > 1;
  text += content.has_id_floor ? id_floor_format
      : has_promise   ? level_format
      : has_changed   ? members_format
                      : content.founding == founding_step::fresh ? format : founding_format;
  text += "\ncluster=" + content.cluster + "\nnode=" + std::to_string(content.node.value()) + "\nuuid="
      + to_string(content.disk) + "\nmembers=" + list_of(content.members) + "\nboot=" + std::to_string(content.boot)
      + "\n" + (content.start_ids.empty() ? "" : "lives=" + list_of(content.start_ids) + "\n")
      + (content.is_refused ? "refused=yes\n" : "") + (content.has_log ? "log=made\n" : "")
      + (content.founding == founding_step::fresh        ? ""
             : content.founding == founding_step::agreed ? "founding=agreed\n"
                                                         : "founding=founded\n");
  if (has_changed)
    text += "configuration=" + to_hex(encode(content.changed_members)) + "\n";
  if (!content.ticket.empty())
    text += "ticket=" + to_hex(content.ticket) + "\n";
  if (has_promise)
    text += "level=" + std::to_string(content.promised_level) + "\n";
  if (content.has_id_floor)
    text += "id-floor=yes\n";
  for (const auto& [peer, disk] : content.peers)
    text += "peer=" + std::to_string(peer.value()) + ":" + in_words(disk) + "\n";
  char checksum[9];
  std::snprintf(checksum, sizeof checksum, "%08x", crc32c(text));
  return text + "checksum=" + checksum + "\n";
}

std::optional<std::uint64_t> parse_number(std::string_view text, int base = 10) {
  std::uint64_t value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value, base);
  if (error != std::errc{} || end != text.data() + text.size())
    return std::nullopt;
  return value;
}

/// The part before the first `separator`, which goes with it; the whole if there is none.
std::string_view take_part(std::string_view& text, char separator) {
  const auto end = std::min(text.find(separator), text.size());
  const auto part = text.substr(0, end);
  text.remove_prefix(std::min(end + 1, text.size()));
  return part;
}

/// ID:UUID, then BOOT, START_ID and REFUSED as far as they were recorded.
bool take_peer(data_directory::content& content, std::string_view text) {
  const auto peer = parse_number(take_part(text, ':'));
  const auto disk = parse_uuid(take_part(text, ':'));
  const auto boot = text.empty() ? 0 : parse_number(take_part(text, ':'));
  const auto start_id = text.empty() ? 0 : parse_number(take_part(text, ':'), 16);
  const auto refused = text.empty() ? 0 : parse_number(text, 16);
  if (!peer || !disk || !boot || !start_id || !refused)
    return false;
  content.peers.emplace(peer_id{*peer}, data_directory::known_disk{*disk, *boot, *start_id, *refused});
  return true;
}

/// Takes one `key=value` line into the content; false if it is no such line. What is doubled, missing or out of order
/// comes out when the content is encoded again.
bool take_line(data_directory::content& content, std::string_view key, std::string_view value) {
  if (key == "cluster") {
    content.cluster = value;
    return true;
  }
  if (key == "node" || key == "boot") {
    const auto number = parse_number(value);
    if (key == "node")
      content.node = peer_id{number.value_or(0)};
    else
      content.boot = number.value_or(0);
    return number.has_value();
  }
  if (key == "configuration") {
    content.changed_members = decode_membership(from_hex(value)).value_or(membership{});
    return true;
  }
  if (key == "ticket") {
    content.ticket = from_hex(value);
    return true;
  }
  if (key == "level") {
    content.promised_level = static_cast<feature_level>(parse_number(value).value_or(0));
    return true;
  }
  if (key == "id-floor") {
    content.has_id_floor = value == "yes";
    return content.has_id_floor;
  }
  if (key == "log") {
    content.has_log = value == "made";
    return content.has_log;
  }
  if (key == "founding") {
    content.founding = value == "agreed" ? founding_step::agreed : founding_step::founded;
    return value == "agreed" || value == "founded";
  }
  if (key == "refused") {
    content.is_refused = value == "yes";
    return content.is_refused;
  }
  if (key == "members") {
    while (!value.empty())
      content.members.emplace_back(parse_number(take_part(value, ',')).value_or(0));
    return true;
  }
  if (key == "lives") {
    while (!value.empty())
      content.start_ids.push_back(parse_number(take_part(value, ','), 16).value_or(0));
    return content.start_ids.size() <= start_ids_kept;
  }
  if (key == "uuid") {
    const auto disk = parse_uuid(value);
    content.disk = disk.value_or(uuid{});
    return disk.has_value();
  }
  return key == "peer" && take_peer(content, value);
}

/// A block. An identity is shorter unless a cluster is larger than any that is sensible.
constexpr std::size_t room_bytes = 4096;

bool is_known_format(std::string_view text) {
  const auto line = text.substr(0, text.find('\n'));
  return text.size() > line.size() && line.starts_with(first_line)
      && (line.substr(first_line.size()) == format || line.substr(first_line.size()) == founding_format
          || line.substr(first_line.size()) == members_format || line.substr(first_line.size()) == level_format
          || line.substr(first_line.size()) == id_floor_format);
}

/// Returns nothing unless the text is exactly what `encode` writes. In the reserved block, zeros follow up to its end.
std::optional<data_directory::content> decode(std::string_view text) {
  if (text.size() == room_bytes)
    text = text.substr(0, text.find_last_not_of('\0') + 1);
  const auto whole = text;
  data_directory::content content;
  if (!is_known_format(text))
    return std::nullopt;
  text.remove_prefix(text.find('\n') + 1);
  for (auto end = text.find('\n'); end != text.npos; end = text.find('\n')) {
    const auto line = text.substr(0, end);
    text.remove_prefix(end + 1);
    const auto equals = line.find('=');
    if (equals == line.npos)
      return std::nullopt;
    const auto key = line.substr(0, equals);
    if (key != "checksum" && !take_line(content, key, line.substr(equals + 1)))
      return std::nullopt;
  }
  return encode(content) == whole ? std::optional{content} : std::nullopt;
}

bool is_good_name(std::string_view name) {
  return !name.empty() && name.size() <= longest_cluster_name
      && std::all_of(name.begin(), name.end(), [](unsigned char c) { return std::isprint(c) != 0; });
}

/// Returns the first few names, in quotes. Leaves out those of a fresh file system, or of a crash during the first use.
std::string stray_names(std::vector<std::string> names) {
  constexpr std::size_t most = 3;
  std::erase_if(names, [](const auto& each) { return each == "LOCK" || each == "identity.tmp" || each == "lost+found"; });
  std::string text;
  for (std::size_t i = 0; i < std::min(names.size(), most); ++i)
    text.append(i == 0 ? "\"" : ", \"").append(names[i]).append("\"");
  std::ranges::replace_if(text, [](unsigned char c) { return std::iscntrl(c) != 0; }, '?');
  return names.size() > most ? text + " and " + std::to_string(names.size() - most) + " more" : text;
}

std::string holder_of(file_system& files, const std::string& lock_path) {
  auto text = read_whole(files, lock_path);
  text.erase(std::remove(text.begin(), text.end(), '\n'), text.end());
  return text.empty() ? "another process" : "process " + text;
}

} // namespace

data_directory::data_directory(file_system& files, std::string path, std::string cluster, peer_id node,
                               std::vector<peer_id> members, const troupe::uuid& fresh_uuid, std::uint64_t* unused_boot)
    : files_{files}, path_{std::move(path)} {
  if (!is_good_name(cluster))
    throw storage_error{path_,
                        "a cluster's name has 1 to " + std::to_string(longest_cluster_name)
                            + " printable characters; asked for was \"" + cluster + "\"",
                        damage::none};
  files_.make_directories(path_);
  lock_ = files_.lock(path_ + "/LOCK");
  if (!lock_)
    throw storage_error{path_,
                        "in use by " + holder_of(files_, path_ + "/LOCK")
                            + ". Two nodes cannot share a data directory: stop that one, or use another directory",
                        damage::none};
  if (const auto read = read_identity(files_, path_)) {
    content_ = *read;
    standing_.step = step_of_disk();
    if (standing_.step == founding_step::fresh)
      become(std::move(cluster), node, std::move(members), fresh_uuid);
    else
      require_ours(cluster, node, members);
  } else {
    const auto names = files_.list(path_);
    if (std::ranges::count(names, "identity.room") > 0) // A log alone may be of an unfinished restore.
      throw storage_error{path_ + "/identity",
                          "missing: a node has run here, but has no identity now. " + keep_the_directory()};
    if (const auto stray = stray_names(names); !stray.empty())
      throw storage_error{path_,
                          "holds files, but no identity of a node: " + stray
                              + ". Use an empty directory; or, if this was a node's, restore its file `identity`"};
    content_ = {std::move(cluster), node, fresh_uuid, std::move(members), 0, {}, false, false, founding_step::fresh, {}};
  }
  if (!std::exchange(content_.is_refused, false)) {
    if (unused_boot != nullptr && *unused_boot == content_.boot && !content_.start_ids.empty())
      content_.start_ids.erase(content_.start_ids.begin());
    else
      ++content_.boot;
    if (unused_boot != nullptr)
      *unused_boot = content_.boot;
    content_.start_ids.insert(content_.start_ids.begin(), start_id_of(fresh_uuid));
    content_.start_ids.resize(std::min(content_.start_ids.size(), start_ids_kept));
  }
  if (const auto room = path_ + "/identity.room"; files_.exists(room))
    unless_full([&] {
      if (!if_readable([&] { sync_file(files_, room); }))
        files_.remove(room);
    });
  save();
  take_stock();
}

/// A fresh node has promised nothing and no peer has recorded it, so it may take any identity. Its empty log still has
/// the old name.
void data_directory::become(std::string cluster, peer_id node, std::vector<peer_id> members,
                            const troupe::uuid& fresh_uuid) {
  const bool is_same = content_.cluster == cluster && content_.node == node;
  if (!is_same && std::exchange(content_.has_log, false))
    save(); // From here on it need not be there, or be whole.
  if (!content_.has_log)
    remove_unused_log(files_, log_path()); // Also what a crash has left of this.
  if (is_same) {
    content_.members = std::move(members);
    std::erase_if(content_.peers, [this](const auto& each) {
      return std::ranges::find(content_.members, each.first) == content_.members.end();
    });
    return;
  }
  content_ = {std::move(cluster), node, fresh_uuid, std::move(members), 0, {}, false, false, founding_step::fresh, {}};
}

/// A vote without a note of the founding is of a program that made none.
founding_step data_directory::step_of_disk() const {
  const bool may_have_votes = content_.has_log || files_.exists(log_path() + "/votes");
  const bool is_of_old = content_.founding == founding_step::fresh && may_have_votes
      && has_promised(files_, log_path(), identity());
  return is_of_old ? founding_step::founded : content_.founding;
}

/// Gathers the disks that are noted.
void data_directory::take_stock() {
  standing_.disks.clear();
  for (const auto id : content_.members)
    standing_.disks[id] = id == content_.node ? content_.disk : troupe::uuid{};
  for (const auto& [id, disk] : content_.peers)
    standing_.disks[id] = disk.uuid;
}

void data_directory::remember_members(const membership& committed, const std::string& ticket) {
  auto before = content_;
  content_.changed_members = committed;
  content_.members = committed.ids().incoming;
  content_.founding = founding_step::founded;
  if (!ticket.empty() || committed.has(content_.node, content_.disk))
    content_.ticket = ticket;
  std::erase_if(content_.peers, [&](const auto& each) { return !committed.has(each.first, each.second.uuid); });
  for (const auto& [id, one] : committed.members)
    if (id != content_.node && one.disk != troupe::uuid{})
      content_.peers.try_emplace(id, known_disk{one.disk});
  try {
    save();
  } catch (...) {
    content_ = std::move(before);
    throw;
  }
  standing_.step = founding_step::founded;
  take_stock();
}

std::uint64_t data_directory::cluster_id() const {
  if (content_.changed_members.version > 0)
    return content_.changed_members.cluster_id;
  return content_.founding == founding_step::founded ? cluster_id_of(content_.cluster, standing_.disks) : 0;
}

void data_directory::remember_standing(const founding_standing& standing) {
  TROUPE_ASSERT(standing.step > content_.founding, "a cluster is agreed on once, and then founded");
  auto before = content_;
  content_.founding = standing.step;
  for (const auto& [id, disk] : standing.disks)
    if (auto& known = content_.peers[id]; known.uuid != disk)
      known = {disk};
  content_.peers.erase(content_.node);
  try {
    save();
  } catch (...) {
    content_ = std::move(before);
    throw;
  }
  standing_.step = standing.step;
  take_stock();
}

std::optional<data_directory::content> data_directory::read_identity(file_system& files, const std::string& path) {
  const auto identity_path = path + "/identity";
  if (!files.exists(identity_path))
    return std::nullopt;
  const auto text = read_needed(files, identity_path);
  if (says_given_up(text))
    throw storage_error{identity_path,
                        "given up: `troupe recover` has made a new cluster of what is in this directory. Start the node "
                        "on its new one",
                        damage::none};
  const auto newer = text.starts_with(first_line) && !is_known_format(text);
  const auto read = decode(text);
  if (!read)
    throw storage_error{identity_path,
                        newer ? "written by a newer program, or damaged: its first line is \""
                                + text.substr(0, text.find('\n')) + "\""
                              : "damaged: it does not match its checksum. " + keep_the_directory(),
                        newer ? damage::none : damage::corrupt};
  return read;
}

void data_directory::require_ours(const std::string& cluster, peer_id node, const std::vector<peer_id>& members) const {
  if (has_groups_in_name(content_.cluster) != has_groups_in_name(cluster))
    throw storage_error{path_,
                        std::string{has_groups_in_name(cluster) ? "belongs to a node, and this program is a group_host"
                                                                : "belongs to a group_host, and this program is none"}
                            + ". Nothing was changed. Start the directory's own program, or use another directory",
                        damage::none};
  if (const auto shards = shards_in_name(content_.cluster); shards != shards_in_name(cluster))
    throw storage_error{path_,
                        "belongs to cluster \"" + content_.cluster + "\"; asked for was cluster \"" + cluster + "\". "
                            + (shards != 0 ? terms().start_sharded
                                           : terms().start_unsharded),
                        damage::none};
  if (content_.cluster != cluster)
    throw storage_error{path_,
                        "belongs to cluster \"" + content_.cluster + "\"; asked for was cluster \"" + cluster
                            + "\". Use " + terms().cluster_is + name_without_shards(content_.cluster) + ", or another directory",
                        damage::none};
  if (content_.node != node)
    throw storage_error{path_,
                        "belongs to node " + std::to_string(content_.node.value()) + "; asked for was node "
                            + std::to_string(node.value()) + ". Use " + terms().id_is + std::to_string(content_.node.value())
                            + ", or another directory",
                        damage::none};
  if (content_.changed_members.has_removed(content_.disk))
    throw storage_error{path_, removed_from_cluster(), damage::none};
  if (content_.changed_members.version == 0 && content_.members != members)
    throw storage_error{path_,
                        "belongs to a cluster of nodes " + list_of(content_.members) + "; asked for were nodes "
                            + list_of(members)
                            + (content_.founding == founding_step::agreed
                                   ? ". They have agreed to found it together: name the same nodes in " + terms().peers + "; or, if "
                                     "the cluster has never served, start all nodes on new data directories"
                                   : ". Members change by " + terms().change_members + ", and another list would elect leaders that lack "
                                     "what was acknowledged: name the same nodes in " + terms().peers + ", and then use " + terms().add_or_remove),
                        damage::none};
}

void data_directory::remember_log() {
  if (!std::exchange(content_.has_log, true))
    save();
}

void data_directory::remember_promise(feature_level level) {
  if (level <= content_.promised_level)
    return;
  const auto before = std::exchange(content_.promised_level, level);
  try {
    save();
  } catch (...) {
    content_.promised_level = before;
    throw;
  }
}

void data_directory::remember_id_floor() {
  content_.has_id_floor = true;
  save();
}

void data_directory::remember_refusal() {
  if (TROUPE_MUTANT(O3_again))
    return;
  if (!std::exchange(content_.is_refused, true))
    save();
}

void data_directory::remember_peer(peer_id peer, const known_disk& disk) {
  const auto known = content_.peers.find(peer);
  const auto is_new = known == content_.peers.end();
  TROUPE_ASSERT(is_new || known->second.uuid == disk.uuid,
                "a peer that comes with another disk is refused, not remembered");
  if (!is_new && (known->second.boot > disk.boot || known->second == disk))
    return;
  auto before = content_.peers;
  content_.peers.insert_or_assign(peer, disk);
  try {
    save();
  } catch (...) {
    content_.peers = std::move(before); // Whoever tries again shall not find it known.
    throw;
  }
}

void data_directory::save() {
  const auto text = encode(content_);
  TROUPE_ASSERT(decode(text).has_value(), "what is written can be read");
  try {
    replace_durably(files_, path_ + "/identity", text);
  } catch (const io_error& failure) {
    // A node shall start on a full disk, and say so, and note whom it meets.
    if (!failure.is_lack_of_room() || !(use_room_set_aside(text) || use_reserve(text)))
      throw;
  }
  set_room_aside();
}

/// Overwrites the block in place, which needs no other, and gives it the name. False if there is none.
bool data_directory::use_room_set_aside(std::string text) {
  const auto path = path_ + "/identity.room";
  if (text.size() > room_bytes || !files_.exists(path))
    return false;
  text.resize(room_bytes);
  {
    const auto room = files_.open(path, open_mode::update);
    if (room->size() != room_bytes)
      return false;
    const auto has_room = if_room([&] {
      room->write_at(0, text);
      room->sync_data();
      files_.rename(path, path_ + "/identity");
    });
    if (!has_room)
      return false;
  }
  files_.sync_directory(path_);
  return true;
}

/// Takes the room of the log's reserve; the log finds out that it is gone. False if there is none.
bool data_directory::use_reserve(const std::string& text) {
  const auto reserve = reserve_path(log_path());
  if (!files_.exists(reserve))
    return false;
  try {
    files_.remove(reserve);
  } catch (const io_error&) {
    if (files_.exists(reserve))
      throw; // If not, it has become a segment just now, on another thread.
  }
  files_.sync_directory(log_path());
  replace_durably(files_, path_ + "/identity", text);
  return true;
}

/// Reserves a block for the next write. On a full disk it uses the space of the previous identity.
void data_directory::set_room_aside() {
  const auto path = path_ + "/identity.room";
  unless_full([&] {
    if (auto room = files_.exists(path) ? open_if_readable(files_, path) : nullptr; room && room->is_overwritten_in_place())
      return;
    replace_durably(files_, path, std::string(room_bytes, '\0'));
  });
}

} // namespace troupe
