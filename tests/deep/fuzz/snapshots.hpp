/// \file
/// What snapshots of the key-value machine hold (app/store/snapshot.cpp says how), read without its help.
#pragma once

#include "app/kv/command.hpp"
#include "app/kv/databases.hpp"
#include "app/kv/hash.hpp"
#include "app/kv/stream.hpp"

#include <algorithm>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace troupe::fuzz {

inline constexpr std::size_t old_opening_bytes = 20; ///< "TKV2", how many entries, the state hash.
inline constexpr std::size_t opening_bytes = 12;     ///< "TKV3", a checksum.

namespace detail {

inline std::string_view next(kv::command_reader& parts) {
  return parts.next().value_or(std::string_view{});
}

/// A value that is no string, without what its checksum leaves out: how it is kept, and in what order if that says
/// nothing.
inline void append_rows(std::string& out, kv::command_reader& parts, kv::kind what) {
  const auto about = next(parts);
  const bool has_order = what == kv::kind::list || what == kv::kind::stream || about == "i";
  kv::append_argument(out, has_order ? about : std::string_view{});
  for (int left = what == kv::kind::stream ? 6 : 1; left > 0; --left) {
    std::vector<std::string_view> items;
    for (auto count = kv::ordered_at(next(parts)); count > 0; --count)
      items.push_back(next(parts).substr(about == "l" && what != kv::kind::sorted_set ? 8 : 0));
    if (!has_order)
      std::sort(items.begin(), items.end());
    kv::append_argument(out, std::to_string(items.size()));
    for (const auto item : items)
      kv::append_argument(out, item);
  }
}

template <class T>
kv::record value_of(kv::command_reader& parts, std::string_view key, kv::generation now) {
  kv::record made{now, key, T::of};
  const auto about = next(parts);
  std::vector<kv::sequence> rows(T::rows_for(about));
  for (auto& row : rows)
    for (auto left = kv::ordered_at(next(parts)); left > 0; --left) {
      const auto item = parts.next();
      if (!item)
        throw std::runtime_error{"items are missing"};
      row.push_back(now, *item);
    }
  made.change<T>() = T::from_rows(about, std::move(rows), now);
  return made;
}

inline kv::record record_of(kv::command_reader& parts, kv::kind what, std::string_view key, kv::generation now) {
  switch (what) {
  case kv::kind::list: return value_of<kv::list_value>(parts, key, now);
  case kv::kind::set: return value_of<kv::set_value>(parts, key, now);
  case kv::kind::sorted_set: return value_of<kv::sorted_set_value>(parts, key, now);
  case kv::kind::hash: return value_of<kv::hash_value>(parts, key, now);
  case kv::kind::stream: return value_of<kv::stream_value>(parts, key, now);
  case kv::kind::string: break;
  }
  return {now, key, next(parts)};
}

inline void append_little(std::string& out, std::uint64_t number) {
  for (int i = 0; i < 8; ++i)
    out += static_cast<char>(number >> 8 * i);
}

} // namespace detail

/// All keys with what they stand for, and the clients that wait, whichever form the snapshot has, which must be one
/// that was saved.
[[nodiscard]] inline std::string data_of(std::string_view snapshot) {
  const bool is_old = snapshot.starts_with("TKV2");
  const std::string old_head(10, '\0'); // A string of database 0 that stays.
  kv::command_reader parts{snapshot.substr(is_old ? old_opening_bytes : opening_bytes)};
  if (!is_old)
    static_cast<void>(parts.next()); // The clock.
  std::string all;
  if (snapshot.starts_with("TKV6"))
    for (auto tag = detail::next(parts); !tag.empty(); tag = detail::next(parts))
      for (auto key = detail::next(parts); !key.empty(); key = detail::next(parts))
        kv::append_argument(all.append(key), detail::next(parts));
  if (snapshot.starts_with("TKV5") || snapshot.starts_with("TKV6"))
    for (auto of_sessions = detail::next(parts); !of_sessions.empty(); of_sessions = detail::next(parts))
      kv::append_argument(all, of_sessions);
  while (!parts.ended()) {
    const auto head = is_old ? std::string_view{old_head} : detail::next(parts);
    if (head.empty())
      break;
    kv::append_argument(all, head);
    kv::append_argument(all, detail::next(parts));
    if (const auto what = static_cast<kv::kind>(head[1]); what == kv::kind::string)
      kv::append_argument(all, detail::next(parts));
    else
      detail::append_rows(all, parts, what);
  }
  for (auto waiting = detail::next(parts); !waiting.empty(); waiting = detail::next(parts))
    kv::append_argument(all, waiting);
  return all.append(parts.rest()); // Users and uploads.
}

/// The opening that would go with these entries of the old form, whatever their order.
[[nodiscard]] inline std::string old_opening_for(std::string_view entries) {
  kv::databases all;
  std::uint64_t count = 0;
  kv::command_reader parts{entries};
  while (const auto key = parts.next()) {
    all.at(0).put(*key, detail::next(parts));
    ++count;
  }
  std::string opening = "TKV2";
  detail::append_little(opening, count);
  detail::append_little(opening, all.state_hash());
  return opening;
}

/// The same of the new form, where the clock comes first.
[[nodiscard]] inline std::string opening_for(std::string_view body) {
  kv::databases all;
  kv::command_reader parts{body};
  const auto clock = detail::next(parts);
  try {
    for (auto head = detail::next(parts); head.size() == 10; head = detail::next(parts)) {
      auto& space = all.at(static_cast<unsigned char>(head[0]) % kv::databases::count);
      auto made = detail::record_of(parts, static_cast<kv::kind>(head[1]), detail::next(parts), space.now());
      made.set_deadline(space.now(), static_cast<std::int64_t>(kv::ordered_at(head.substr(2))));
      space.put_record(std::move(made));
    }
  } catch (const std::runtime_error&) { // No opening goes with that.
  }
  std::string opening = "TKV3";
  detail::append_little(opening, kv::entry_hash(all.state_hash(), kv::words_sum(clock), clock.size()));
  return opening;
}

} // namespace troupe::fuzz
