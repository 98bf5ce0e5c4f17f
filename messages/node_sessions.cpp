#include "messages/node_sessions.hpp"

#include "messages/mutant_names.hpp"
#include "messages/single_entry.hpp"
#include "messages/wire.hpp"

#include <algorithm>

namespace troupe {

namespace {

constexpr std::size_t session_entry_bytes = entry_overhead_bytes + 16 + 8 + 8 + 8 + 4 + 8;
constexpr std::uint32_t resent_bit = std::uint32_t{1} << 31;
constexpr std::uint32_t has_intents_bit = std::uint32_t{1} << 31;

void put_session_disk(std::string& out, const uuid& disk) {
  out.append(disk.bytes.begin(), disk.bytes.end());
}

uuid take_session_disk(wire_reader& in) {
  uuid disk;
  std::ranges::copy(in.take_bytes(disk.bytes.size()), disk.bytes.begin());
  return disk;
}

void put_session_header(std::string& out, const session_header& header) {
  put_session_disk(out, header.id.disk);
  const std::uint32_t count = header.count | (header.is_resent ? resent_bit : 0);
  wire_writer{out}.put(header.id.boot, header.id.start, header.first, count, header.ack);
}

} // namespace

std::string encode(const session_header& header) {
  std::string content;
  put_session_header(content, header);
  return content;
}

std::optional<session_header> decode_session_header(std::string_view content) {
  wire_reader in{content};
  session_header header{{take_session_disk(in), in.take<std::uint64_t>(), in.take<std::uint64_t>()},
                        in.take<std::uint64_t>(),
                        in.take<std::uint32_t>(),
                        in.take<std::uint64_t>()};
  header.is_resent = (header.count & resent_bit) != 0;
  header.count &= ~resent_bit;
  const bool is_sound = header.id.boot > 0 && header.count > 0 && header.ack > 0 && header.ack <= header.first
      && header.first + header.count > header.first;
  return in.complete() && is_sound ? std::optional{header} : std::nullopt;
}

entry_block with_header(const session_header& header, std::string_view commands) {
  entry_block_builder builder;
  builder.payload().reserve(session_entry_bytes + commands.size());
  builder.begin_entry(entry_kind::session);
  put_session_header(builder.payload(), header);
  builder.end_entry();
  builder.payload() += commands;
  return {header.count + 1, builder.take().payload};
}

bool has_header(const entry_block& block) {
  return block.payload.size() >= session_entry_bytes && first_entry(block).kind == entry_kind::session;
}

bool is_resent(const entry_block& block) {
  return has_header(block) && decode_session_header(first_entry(block).content).value_or(session_header{}).is_resent;
}

std::size_t proposed_bytes(const entry_block& block) {
  return block.payload.size() - (has_header(block) ? session_entry_bytes : 0);
}

request_name request_name::of(const session_id& id, std::uint64_t number) {
  std::string disk;
  put_session_disk(disk, id.disk);
  wire_reader halves{disk};
  const auto first = halves.take<std::uint64_t>();
  return {3 * first + halves.take<std::uint64_t>(), id.boot + id.start, number};
}

std::string encode(const request_name& last) {
  std::string content;
  wire_writer{content}.put(last.sender).put(last.start).put(last.number);
  return content;
}

std::optional<request_name> decode_request_name(std::string_view content) {
  wire_reader in{content};
  const request_name last{in.take<std::uint64_t>(), in.take<std::uint64_t>(), in.take<std::uint64_t>()};
  return in.complete() ? std::optional{last} : std::nullopt;
}

std::optional<term_number> session_table::marked_in(const request_name& request) const {
  const auto found = marks_.find(request.sender);
  const bool is_covered =
      found != marks_.end() && found->second.start == request.start && request.number <= found->second.number;
  return is_covered ? std::optional{found->second.term} : std::nullopt;
}

void session_table::open(const session_header& header, term_number term) {
  if (TROUPE_MUTANT(partial_batch_as_whole) && open_.left > 0 && open_.number == rows_.at(open_.disk).next)
    rows_.at(open_.disk).next += open_.left;
  const auto& id = header.id;
  auto& known = rows_[id.disk];
  const bool is_outdated = id.boot < known.boot;
  open_ = {id.disk, term, is_outdated ? 0 : header.first, header.count};
  if (is_outdated)
    return;
  if (id.boot != known.boot || id.start != known.start)
    known = {id.boot, id.start};
  known.next = std::max(known.next, header.ack);
}

session_table::stretch session_table::judge(term_number term) const {
  if (open_.left == 0 || open_.term != term)
    return {};
  const auto& known = rows_.at(open_.disk);
  if (open_.number == 0 || (open_.number > known.next && !TROUPE_MUTANT(runs_after_gap)))
    return {verdict::gap, open_.left};
  if (open_.number < known.next)
    return {verdict::repeated,
            static_cast<std::uint32_t>(std::min<std::uint64_t>(open_.left, known.next - open_.number))};
  return {verdict::next, open_.left, open_.number, {open_.disk, known.boot, known.start}};
}

void session_table::pass(const stretch& judged, std::size_t count) {
  if (judged.what == verdict::unnumbered)
    return;
  open_.left -= static_cast<std::uint32_t>(count);
  if (open_.number != 0)
    open_.number += count;
  if (judged.what == verdict::next)
    rows_.at(open_.disk).next = open_.number;
  if (open_.left == 0)
    open_ = {};
}

std::string session_table::encode() const {
  std::string bytes;
  wire_writer out{bytes};
  out.put(static_cast<std::uint32_t>(rows_.size()) | (marks_.empty() ? 0 : has_intents_bit));
  if (!marks_.empty())
    out.put(static_cast<std::uint32_t>(marks_.size()));
  for (const auto& [sender, each] : marks_)
    out.put(sender).put(each.start).put(each.number).put(each.term.value());
  for (const auto& [disk, each] : rows_) {
    put_session_disk(bytes, disk);
    out.put(each.boot).put(each.start).put(each.next);
  }
  if (open_.left > 0 && !TROUPE_MUTANT(snapshot_omits_batch_header)) {
    put_session_disk(bytes, open_.disk);
    out.put(open_.term.value()).put(open_.number).put(open_.left);
  }
  return bytes;
}

std::optional<session_table> session_table::decode(std::string_view bytes) {
  wire_reader in{bytes};
  session_table table;
  const auto count = in.take<std::uint32_t>();
  for (auto left = (count & has_intents_bit) != 0 ? in.take<std::uint32_t>() : 0; left > 0 && in.sound(); --left) {
    const auto sender = in.take<std::uint64_t>();
    table.marks_[sender] = {in.take<std::uint64_t>(), in.take<std::uint64_t>(), term_number{in.take<std::uint64_t>()}};
  }
  for (auto left = count & ~has_intents_bit; left > 0 && in.sound(); --left) {
    const auto disk = take_session_disk(in);
    table.rows_[disk] = {in.take<std::uint64_t>(), in.take<std::uint64_t>(), in.take<std::uint64_t>()};
  }
  if (in.left() > 0)
    table.open_ = {take_session_disk(in), term_number{in.take<std::uint64_t>()}, in.take<std::uint64_t>(),
                   in.take<std::uint32_t>()};
  const bool is_sound = table.open_.left == 0 || table.rows_.contains(table.open_.disk);
  return is_sound && table.encode() == bytes ? std::optional{std::move(table)} : std::nullopt;
}

} // namespace troupe
