#include "messages/membership.hpp"

#include "messages/founders.hpp"
#include "messages/wire.hpp"
#include "troupe/entry.hpp"

#include <algorithm>
#include <array>
#include <cstdio>

namespace troupe {

namespace {

constexpr std::string_view ticket_prefix = "troupe-ticket-";
constexpr std::string_view hex_digits = "0123456789abcdef";

void put_member(wire_writer& out, const removed_member& one) {
  out.put(one.id.value());
  for (const auto byte : one.disk.bytes)
    out.put(byte);
  out.text(one.address);
}

removed_member take_member(wire_reader& in) {
  removed_member one;
  one.id = peer_id{in.take<std::uint64_t>()};
  for (auto& byte : one.disk.bytes)
    byte = in.take<std::uint8_t>();
  one.address = in.text();
  return one;
}

// A joint configuration still needs a majority of the old voters. So a new one does not make up for a lost one yet.
member_role role_of(const member_record& one, bool is_joint) {
  if (is_joint ? one.voted : one.votes)
    return one.votes ? member_role::voter : member_role::leaving;
  return one.is_invited() ? member_role::invited : one.stays_learner ? member_role::learner : member_role::catching_up;
}

} // namespace

membership membership::of(const configuration& ids) {
  membership made;
  for (const auto id : ids.incoming)
    made.members[id].votes = true;
  for (const auto id : ids.outgoing)
    made.members[id].voted = true;
  for (const auto id : ids.learners)
    made.members[id].stays_learner = true;
  return made;
}

configuration membership::ids() const {
  configuration made;
  for (const auto& [id, one] : members) {
    if (one.is_invited())
      continue;
    if (one.votes)
      made.incoming.push_back(id);
    if (one.voted)
      made.outgoing.push_back(id);
    if (!one.votes && !one.voted)
      made.learners.push_back(id);
  }
  return made;
}

std::vector<member_info> membership::listed() const {
  std::vector<member_info> all;
  all.reserve(members.size());
  for (const auto& [id, one] : members)
    all.push_back({id, role_of(one, is_joint()), one.address, one.disk});
  return all;
}

const member_record* membership::find(peer_id id) const {
  const auto found = members.find(id);
  return found == members.end() ? nullptr : &found->second;
}

bool membership::is_joint() const {
  return std::any_of(members.begin(), members.end(), [](const auto& each) { return each.second.voted; });
}

bool membership::has(peer_id id, const uuid& disk) const {
  const auto* one = find(id);
  return one != nullptr && !one->is_invited() && one->disk == disk;
}

bool membership::has_removed(const uuid& disk) const {
  return std::any_of(removed.begin(), removed.end(), [&](const auto& each) { return each.disk == disk; });
}

bool membership::awaits_disk(peer_id id) const {
  return std::ranges::any_of(removed, [id](const auto& each) { return each.id == id && each.awaits_disk; });
}

std::string_view name_of(member_role role) {
  constexpr std::array names{"invited", "catching-up", "learner", "voter", "leaving"};
  return names.at(static_cast<std::size_t>(role));
}

std::string encode(const membership& members) {
  std::string bytes;
  wire_writer out{bytes};
  out.put(members.cluster_id).put(members.version).put(static_cast<std::uint16_t>(members.members.size()));
  for (const auto& [id, one] : members.members) {
    put_member(out, {id, one.disk, one.address});
    out.put(one.since).text(one.ticket_hash);
    out.put(static_cast<std::uint8_t>((one.votes ? 1 : 0) | (one.voted ? 2 : 0) | (one.stays_learner ? 4 : 0)
                                      | (one.awaits_disk ? 8 : 0)));
  }
  out.put(static_cast<std::uint16_t>(members.removed.size()));
  for (const auto& each : members.removed) {
    put_member(out, each);
    out.put(static_cast<std::uint8_t>((each.was_learner ? 1 : 0) | (each.awaits_disk ? 8 : 0)));
  }
  return bytes;
}

std::optional<membership> decode_membership(std::string_view bytes) {
  auto read = decode_founders_or_members(bytes);
  return read && read->version > 0 ? read : std::nullopt;
}

std::optional<membership> decode_founders_or_members(std::string_view bytes) {
  wire_reader in{bytes};
  membership read{in.take<std::uint64_t>(), in.take<std::uint64_t>()};
  for (auto left = in.take<std::uint16_t>(); left > 0 && in.sound(); --left) {
    const auto who = take_member(in);
    auto& one = read.members[who.id] = {who.disk, who.address, in.take<std::uint64_t>(), std::string{in.text()}};
    const auto flags = in.take<std::uint8_t>();
    one.votes = (flags & 1) != 0;
    one.voted = (flags & 2) != 0;
    one.stays_learner = (flags & 4) != 0;
    one.awaits_disk = (flags & 8) != 0;
  }
  for (auto left = in.take<std::uint16_t>(); left > 0 && in.sound(); --left) {
    auto& one = read.removed.emplace_back(take_member(in));
    const auto flags = in.take<std::uint8_t>();
    one.was_learner = (flags & 1) != 0;
    one.awaits_disk = (flags & 8) != 0;
  }
  const bool is_sound = bytes.size() <= most_membership_bytes && !read.members.contains(nobody)
      && !read.ids().incoming.empty() && encode(read) == bytes;
  return is_sound ? std::optional{std::move(read)} : std::nullopt;
}

std::string to_string(const join_ticket& ticket) {
  std::string bytes;
  wire_writer{bytes}.text(ticket.cluster).put(ticket.id.value()).text(ticket.secret).text(encode(ticket.members));
  wire_writer{bytes}.put(crc32c(bytes));
  return std::string{ticket_prefix} + to_hex(bytes);
}

std::optional<join_ticket> parse_ticket(std::string_view text) {
  std::string bare{text};
  std::erase_if(bare, [](char each) { return each <= ' ' || each > '~' || each == '"' || each == '\''; });
  const auto bytes = from_hex(std::string_view{bare}.substr(std::min(bare.size(), ticket_prefix.size())));
  wire_reader in{bytes};
  join_ticket read{std::string{in.text()}, peer_id{in.take<std::uint64_t>()}, std::string{in.text()},
                   decode_membership(in.text()).value_or(membership{})};
  return read.members.find(read.id) != nullptr && to_string(read) == bare ? std::optional{std::move(read)}
                                                                          : std::nullopt;
}

std::string to_hex(std::string_view bytes) {
  std::string digits(2 * bytes.size(), '0');
  for (std::size_t i = 0; i < bytes.size(); ++i) // `std::format` would need a newer libgcc_s than Debian's.
    static_cast<void>(std::snprintf(&digits[2 * i], 3, "%02x", static_cast<unsigned char>(bytes[i])));
  return digits;
}

std::string from_hex(std::string_view digits) {
  std::string bytes;
  if (digits.size() % 2 == 0 && digits.find_first_not_of(hex_digits) == std::string_view::npos)
    for (std::size_t at = 0; at < digits.size(); at += 2)
      bytes += static_cast<char>(hex_digits.find(digits[at]) << 4 | hex_digits.find(digits[at + 1]));
  return bytes;
}

} // namespace troupe
