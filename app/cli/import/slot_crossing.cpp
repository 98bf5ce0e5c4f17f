#include "app/cli/import/slot_crossing.hpp"

#include "app/cli/options/shown.hpp"
#include "app/protocol/slots.hpp"

namespace troupe::importing {

namespace {

/// `positions_in` skips a replica without an address, also in release 0.5.
std::string_view crossing_mark(slot_crossing::certainty how) {
  return how == slot_crossing::certain ? "replica 0 0 writes-across-slots=" : "replica 0 0 deletes-across-slots=";
}

std::string key_as_word(std::string_view key) {
  std::string word;
  for (const char each : in_plain(key, 60))
    each == ' ' ? word.append("\\x20") : word.append(1, each);
  return '"' + word + '"';
}

} // namespace

std::string slot_crossing::stored_line() const {
  return how == none ? "" : std::string{crossing_mark(how)} + keys + '\n';
}

slot_crossing slot_crossing::stored_in(std::string_view positions) {
  const auto line = positions.substr(0, positions.find('\n'));
  for (const auto each : {certain, possible})
    if (line.starts_with(crossing_mark(each)))
      return {each, in_plain(line.substr(crossing_mark(each).size()), 600)};
  return {};
}

std::string slot_crossing::warning() const {
  return (how == certain ? "the source has executed a transaction or script across slots, with the keys " + keys
                         : "the source has deleted the keys " + keys
                  + " at once. Unless they expired or were evicted, that was a transaction or script across slots")
      + ". It is imported, but your clients will get CROSSSLOT for it. Before you move them, give such keys one hash "
        "tag, or import into an unsharded cluster";
}

void crossing_finder::note_write(std::string_view command, std::string_view key) {
  if (found_.how == slot_crossing::certain)
    return;
  open_.only_deletes = open_.only_deletes && (command == "del" || command == "unlink" || command == "hdel");
  if (!open_.first_key)
    open_.first_key = key;
  else if (!open_.other_key && slot_of(key) != slot_of(*open_.first_key))
    open_.other_key = key;
  const auto how = open_.only_deletes ? slot_crossing::possible : slot_crossing::certain;
  if (open_.other_key && how > found_.how)
    found_ = {how, key_as_word(*open_.first_key) + ',' + key_as_word(*open_.other_key)};
}

} // namespace troupe::importing
