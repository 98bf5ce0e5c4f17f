#include "app/store/uploads.hpp"

#include "app/commands/call.hpp"
#include "app/commands/growth.hpp"
#include "app/kv/sequence.hpp"
#include "app/protocol/reply.hpp"
#include "app/store/execute.hpp"
#include "app/store/room_request.hpp"
#include "messages/mutant_names.hpp"

#include <algorithm>
#include <initializer_list>
#include <utility>

namespace troupe::commands {

namespace {

constexpr std::size_t upload_number_bytes = 8;
constexpr std::size_t upload_owner_bytes = 3 * upload_number_bytes;

/// An upload's announced size is allocated only after this many bytes have arrived.
constexpr std::size_t believed_after_bytes = std::size_t{4} << 10;

std::string upload_numbers(std::initializer_list<std::uint64_t> numbers) {
  std::string words;
  for (const auto each : numbers)
    kv::append_ordered(words, each);
  return words;
}

std::uint64_t upload_number(std::string_view numbers, std::size_t which) {
  return kv::ordered_at(numbers.substr(which * upload_number_bytes));
}

void begin_upload_entry(std::string& out, kv::opcode code, const upload_id& id) {
  kv::append_opcode(out, code);
  kv::append_argument(out, upload_numbers({id.home.node, id.home.start, id.client}));
}

} // namespace

void append_piece(std::string& out, const upload_id& id, std::string_view key, std::string_view value,
                  std::size_t offset, std::size_t count) {
  begin_upload_entry(out, kv::opcode::piece, id);
  kv::append_argument(out, upload_numbers({id.number, value.size(), offset}));
  kv::append_argument(out, offset == 0 ? key : std::string_view{});
  kv::append_argument(out, value.substr(offset, count));
}

void append_uploaded_call(std::string& out, const upload_id& id, const call_header& header,
                          std::span<const std::string_view> arguments, std::size_t position) {
  begin_upload_entry(out, kv::opcode::uploaded_call, id);
  kv::append_argument(out, upload_numbers({id.number, position}));
  std::vector<std::string_view> others{arguments.begin(), arguments.end()};
  others.at(position) = {};
  append_call(out, header, others);
}

// A first piece replaces the client's upload. With size 0 it begins no new upload.
std::string end_of_upload(const upload_id& id) {
  std::string entry;
  append_piece(entry, id, {}, {}, 0, 0);
  return entry;
}

bool uploads::take_piece(kv::databases& all, std::string_view content, std::string& out) {
  kv::command_reader parts{content};
  const auto owner = parts.next().value_or("");
  const auto numbers = parts.next().value_or("");
  const auto key = parts.next();
  const auto bytes = parts.next();
  if (owner.size() != upload_owner_bytes || numbers.size() != 3 * upload_number_bytes || !key || !bytes
      || !parts.ended())
    return false;
  const auto number = upload_number(numbers, 0);
  const auto size = upload_number(numbers, 1);
  const auto offset = upload_number(numbers, 2);
  if (offset > size || bytes->size() > size - offset)
    return false;
  const auto now = all.at(0).now();
  // A deposed leader may deliver a piece late, when its client has begun the next upload.
  if (const auto old = all_.find(owner); offset == 0 && old != all_.end() && old->second.number <= number)
    all_.erase(old);
  const bool may_await_budget = offset == 0 && size <= budget_by_eviction(all);
  if (offset == 0 && all.context().account != nullptr
      && (all.shared().is_full || !(may_await_budget || has_room_for(all, size)))) {
    reply::append_error(out, all.shared().is_full ? std::string{out_of_memory} : cannot_fit(all, size));
    return true;
  }
  if (offset == 0 && size > 0 && !all.shared().is_full && has_room(size)
      && ((may_await_budget && all_.empty()) || has_room_for(all, this->bytes() + size)))
    all_.try_emplace(std::string{owner}, upload{number, size, 0, {now, *key, std::string_view{}}});
  const auto found = all_.find(owner);
  auto* one = found != all_.end() ? &found->second : nullptr;
  if (one == nullptr || one->number != number || one->size != size || one->arrived.value().size() != offset) {
    reply::append_error(out, "ERR the piece was not kept");
    return true;
  }
  one->arrived.extend(now, *bytes, offset + bytes->size() >= believed_after_bytes ? size : 0);
  one->due = all.clock().now + timeout;
  out += reply::ok;
  return true;
}

bool uploads::execute_call(kv::databases& all, std::string_view content, std::string& out) {
  kv::command_reader parts{content};
  const auto owner = parts.next().value_or("");
  const auto numbers = parts.next().value_or("");
  auto asked = call_of(parts.rest());
  if (numbers.size() != 2 * upload_number_bytes || !asked || upload_number(numbers, 1) >= asked->arguments.size())
    return false;
  const auto found = all_.find(owner);
  if (found == all_.end() || found->second.number != upload_number(numbers, 0)
      || found->second.arrived.value().size() != found->second.size) {
    reply::append_error(out, "TRYAGAIN the large value waited too long for its command; nothing was done");
    return true;
  }
  auto taken = all_.extract(found);
  const auto& whole = taken.mapped().arrived;
  asked->arguments[upload_number(numbers, 1)] = whole.value();
  all.context().uploaded = &whole;
  execute(all, asked->header, asked->arguments, true, out);
  all.context().uploaded = nullptr;
  // Its node repeats the command, or ends the upload.
  const bool lacks_room = all.context().lacks_room || (all.context().account != nullptr && all.shared().is_full);
  if (lacks_room && command_of(asked->arguments).takes_memory()) {
    taken.mapped().due = all.clock().now + timeout;
    all_.insert(std::move(taken));
  }
  return true;
}

std::uint64_t uploads::bytes() const {
  std::uint64_t sum = 0;
  for (const auto& [owner, one] : all_)
    sum += one.size;
  return sum;
}

bool uploads::has_room(std::uint64_t size) const {
  return size <= most_bytes && bytes() + size <= most_bytes_of_all;
}

std::int64_t uploads::next_due() const {
  const auto first = std::ranges::min_element(all_, {}, [](const auto& each) { return each.second.due; });
  return first == all_.end() ? 0 : first->second.due;
}

std::string uploads::head_of(std::string_view owner, const upload& one) {
  return std::string{owner} + upload_numbers({one.number, one.size, static_cast<std::uint64_t>(one.due)});
}

std::uint64_t uploads::state_hash() const {
  std::uint64_t sum = 0;
  for (const auto& [owner, one] : all_)
    sum += one.arrived.state_hash(kv::key_hash(head_of(owner, one).append(one.arrived.key())));
  return sum;
}

uploads uploads::fork() const {
  auto made = *this;
  for (auto& [owner, one] : made.all_)
    if (!TROUPE_MUTANT(fork_shares_upload))
      one.arrived = one.arrived.copied(kv::generation{}, one.arrived.key());
  return made;
}

std::vector<uploads::row> uploads::rows() const {
  std::vector<row> all;
  all.reserve(all_.size());
  for (const auto& [owner, one] : all_)
    all.push_back({head_of(owner, one), one.arrived.key(), one.arrived.value(), one.arrived});
  return all;
}

bool uploads::read_row(kv::generation now, std::string_view head, std::string_view key, std::string_view bytes) {
  if (head.size() != upload_owner_bytes + 3 * upload_number_bytes)
    return false;
  const auto owner = head.substr(0, upload_owner_bytes);
  const auto numbers = head.substr(upload_owner_bytes);
  const auto size = upload_number(numbers, 1);
  if (size == 0 || bytes.size() > size || !has_room(size) || (!all_.empty() && owner <= all_.rbegin()->first))
    return false;
  const auto due = static_cast<std::int64_t>(upload_number(numbers, 2));
  all_.emplace(owner, upload{upload_number(numbers, 0), size, due, {now, key, bytes}});
  return true;
}

} // namespace troupe::commands
