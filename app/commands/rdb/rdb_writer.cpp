#include "app/commands/rdb/rdb_writer.hpp"

#include "app/commands/rdb/dump_values.hpp"
#include "app/commands/rdb/rdb_marks.hpp"
#include "app/kv/values.hpp"

#include <bit>
#include <utility>

namespace troupe::commands {

namespace {

using namespace dump;

/// Collections with more items, or longer ones than a piece, are written in parts.
constexpr std::uint64_t most_items_at_once = 1024;

bool is_large(const kv::record& value) {
  if (value.what() == kv::kind::string)
    return false;
  if (value.size() > most_items_at_once)
    return true;
  std::size_t bytes = 0;
  const auto fits = [&](std::string_view item) { return (bytes += item.size()) <= rdb_writer::piece_bytes; };
  switch (value.what()) {
  case kv::kind::list: value.as<kv::list_value>().items().walk(0, fits); break;
  case kv::kind::set: value.as<kv::set_value>().walk(fits); break;
  case kv::kind::sorted_set:
    value.as<kv::sorted_set_value>().walk([&](const auto& each) { return fits(each.member); });
    break;
  default:
    value.as<kv::hash_value>().fields.walk([&](const auto& each) { return fits(each.field) && fits(each.value); });
    break;
  }
  return bytes > rdb_writer::piece_bytes;
}

/// The form whose items stand one behind the other.
form plain_form_of(const kv::record& value) {
  switch (value.what()) {
  case kv::kind::list: return form::list_old;
  case kv::kind::set: return form::set;
  case kv::kind::sorted_set: return form::sorted_set;
  default: return value.field_deadline() != 0 ? form::expiring_hash : form::hash;
  }
}

void append_mark(std::string& out, rdb_mark mark) {
  out += static_cast<char>(mark);
}

void append_remark(std::string& out, std::string_view name, std::string_view text) {
  append_mark(out, rdb_mark::remark);
  append_string(out, name);
  append_string(out, text);
}

void append_settings(std::string& out, const kv::cluster_settings& settings) {
  const auto append = [&](std::string_view name, std::string_view value) {
    append_remark(out, std::string{setting_remark}.append(name), value);
  };
  auto letters = kv::letters_of(settings.events);
  if (kv::event_flags_of(letters) != settings.events) // The letter `A` has hidden this class.
    letters += 'n';
  append(kv::cluster_settings::events_name, letters);
  append(kv::cluster_settings::block_entries_name, std::to_string(settings.block_entries));
  if (settings.policy)
    append(kv::cluster_settings::policy_name, kv::name_of(*settings.policy));
}

std::string first_bytes(bool is_importing) {
  auto bytes = std::string{rdb_magic} + "0010";
  if (is_importing)
    append_remark(bytes, "troupe-importing", "1");
  return bytes;
}

} // namespace

bool is_taken_during_import(std::string_view file) {
  return file.starts_with(first_bytes(true));
}

rdb_writer::rdb_writer(kv::databases& all, const users::user_table& users) : index_{all.clock().index} {
  for (unsigned number = 0; number < kv::databases::count; ++number) {
    views_.push_back(all.at(number).view());
    keys_ += views_.back().count;
  }
  out() = first_bytes(all.shared().notes.is_importing());
  write_head(all.clock());
  append_settings(out(), all.shared().channels.settings());
  if (users.version() > 0)
    append_remark(out(), users_remark, users.encoded());
  for (const auto& each : all.scripts().libraries()) {
    append_mark(out(), rdb_mark::functions);
    append_string(out(), each.code);
  }
}

rdb_writer rdb_writer::of_shard(kv::databases& all) {
  rdb_writer writer{all};
  writer.text_ = {};
  return writer;
}

void rdb_writer::write_head(const kv::machine_clock& clock) {
  append_remark(out(), "redis-ver", "7.0.15");
  append_remark(out(), "redis-bits", "64");
  append_remark(out(), "ctime", std::to_string(clock.now / 1000));
  append_remark(out(), "troupe-index", std::to_string(index_));
}

std::string rdb_writer::next() {
  while (text_.size() < piece_bytes && write_more()) {
  }
  auto piece = text_.take(piece_bytes);
  if (!has_ended_)
    checksum_ = checksum(piece, checksum_);
  return piece;
}

bool rdb_writer::write_more() {
  if (stream_ && stream_->append_next(out()))
    return true;
  stream_.reset();
  if (large_ != nullptr) {
    write_items();
    return true;
  }
  if (const auto* entry = walk_ ? walk_->next() : nullptr) {
    write_key(*entry);
    return true;
  }
  if (walk_) {
    walk_.reset();
    ++database_;
  }
  while (database_ < views_.size() && views_[database_].count == 0)
    ++database_;
  if (database_ == views_.size()) {
    if (!std::exchange(has_ended_, true))
      write_end();
    return false;
  }
  append_mark(out(), rdb_mark::database);
  append_length(out(), database_);
  append_mark(out(), rdb_mark::sizes);
  append_length(out(), views_[database_].count);
  append_length(out(), 0); // How many have a deadline: a hint that nobody needs.
  walk_.emplace(*views_[database_].root);
  return true;
}

void rdb_writer::write_key(const kv::record& entry) {
  if (entry.deadline() != 0) {
    append_mark(out(), rdb_mark::deadline);
    append_number(out(), static_cast<std::uint64_t>(entry.deadline()), 8);
  }
  if (entry.what() == kv::kind::stream) {
    out() += static_cast<char>(form::stream);
    append_string(out(), entry.key());
    stream_.emplace(entry.as<kv::stream_value>()); // It stays as long as the view.
    return;
  }
  if (is_large(entry)) {
    out() += static_cast<char>(plain_form_of(entry));
    append_string(out(), entry.key());
    if (entry.field_deadline() != 0)
      append_number(out(), static_cast<std::uint64_t>(entry.field_deadline()), 8);
    append_length(out(), entry.size());
    large_ = &entry; // It stays as long as the view.
    written_ = 0;
    return;
  }
  std::string value;
  append_value(value, entry);
  out() += value.front();
  append_string(out(), entry.key());
  out().append(value, 1);
}

void rdb_writer::write_items() {
  const auto goes_on = [&] {
    ++written_;
    return text_.size() < piece_bytes;
  };
  switch (large_->what()) {
  case kv::kind::list:
    large_->as<kv::list_value>().items().walk(written_, [&](std::string_view item) {
      append_string(out(), item);
      return goes_on();
    });
    break;
  case kv::kind::set: append_string(out(), large_->as<kv::set_value>().at(written_++)); break;
  case kv::kind::sorted_set:
    // The last one first: so Redis reads it faster.
    large_->as<kv::sorted_set_value>().walk_back(
        [&](const kv::sorted_set_value::entry& each) {
          append_string(out(), each.member);
          append_number(out(), std::bit_cast<std::uint64_t>(each.score), 8);
          return goes_on();
        },
        large_->size() - 1 - written_);
    break;
  default:
    large_->as<kv::hash_value>().fields.walk(
        [&](const kv::field_map::entry& each) {
          append_field(out(), large_->as<kv::hash_value>(), each);
          return goes_on();
        },
        written_);
    break;
  }
  if (written_ == large_->size())
    large_ = nullptr;
}

void rdb_writer::write_end() {
  append_mark(out(), rdb_mark::end);
  append_number(out(), checksum(text_.rest(), checksum_), 8);
}

} // namespace troupe::commands
