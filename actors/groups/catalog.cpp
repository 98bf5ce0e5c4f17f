#include "actors/groups/catalog.hpp"

#include "messages/forwards.hpp"
#include "messages/founders.hpp"
#include "messages/mutant_names.hpp"
#include "messages/numbers.hpp"
#include "messages/program_version.hpp"

#include <algorithm>
#include <stdexcept>

namespace troupe::groups {

namespace {

/// The first number of a command. Never renumbered.
enum class catalog_verb : std::uint8_t { create = 1, remove, record_members, publish };

constexpr std::uint64_t catalog_format = 1;

void put_entry(std::string& out, const catalog_entry& entry) {
  for (const auto& field : {entry.kind, entry.name, encode(entry.members)})
    put_bytes(out, field);
}

membership take_group_members(number_reader& in) {
  return decode_founders_or_members(in.bytes()).value_or(membership{});
}

catalog_entry take_entry(number_reader& in) {
  return {std::string{in.bytes()}, std::string{in.bytes()}, take_group_members(in)};
}

void put_levels(std::string& out, std::string_view kind, const uuid& disk, const published_levels& published) {
  put_bytes(out, kind);
  put_bytes(out, to_string(disk));
  put_numbers(out, published.levels.supported, published.levels.promised, published.boot);
}

std::pair<std::pair<std::string, uuid>, published_levels> take_levels(number_reader& in) {
  std::pair key{std::string{in.bytes()}, uuid{}};
  key.second = parse_uuid(in.bytes()).value_or(uuid{});
  published_levels published;
  in.take(published.levels.supported, published.levels.promised, published.boot);
  return {std::move(key), published};
}

std::string command_of(catalog_verb verb) {
  std::string bytes;
  put_numbers(bytes, verb);
  return bytes;
}

class catalog_machine final : public state_machine {
public:
  explicit catalog_machine(std::function<void(catalog_update)> notify) : notify_{std::move(notify)} {}

  std::size_t apply(std::span<const command> commands, answer_list& answers) override {
    catalog_update update;
    for (const auto& each : commands) {
      answers.add(encode(state_.apply(each.index, each.content).answer));
      update.commands.emplace_back(each.index, each.content);
    }
    notify_(std::move(update));
    return commands.size();
  }

  void query(std::string_view /*content*/, answer_list& answers) override {
    answers.add(encode(catalog_answer{state_.version()}));
  }

  std::unique_ptr<state_view> save() override { return view_of(state_.encode()); }

  void load(chunk_source& chunks) override {
    state_ = catalog::decode(read_all(chunks));
    notify_({std::make_shared<catalog>(state_)});
  }

private:
  std::function<void(catalog_update)> notify_;
  catalog state_;
};

} // namespace

std::string encode(const catalog_answer& answer) {
  std::string bytes;
  put_numbers(bytes, answer.version, answer.group);
  return bytes + answer.why_not;
}

catalog_answer decode_catalog_answer(std::string_view bytes) {
  number_reader in{bytes};
  return {in.next(), in.next<group_id>(), std::string{in.rest()}};
}

// A kind names a folder, also on a file system that ignores case.
std::expected<void, std::string> check_names(std::string_view kind, std::string_view name) {
  if (kind.empty() || kind.size() > longest_group_kind
      || kind.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-_") != std::string_view::npos)
    return std::unexpected{"a group's kind has 1 to " + std::to_string(longest_group_kind)
                           + " lower-case letters, digits, - and _"};
  if (name.empty() || name.size() > longest_group_name)
    return std::unexpected{"a group's name has 1 to " + std::to_string(longest_group_name) + " bytes"};
  return {};
}

std::string catalog::create(const catalog_entry& founded) {
  auto bytes = command_of(catalog_verb::create);
  put_entry(bytes, founded);
  return bytes;
}

std::string catalog::remove(group_id id) {
  auto bytes = command_of(catalog_verb::remove);
  put_numbers(bytes, id);
  return bytes;
}

std::string catalog::record_members(group_id id, const membership& members) {
  auto bytes = command_of(catalog_verb::record_members);
  put_numbers(bytes, id);
  put_bytes(bytes, troupe::encode(members));
  return bytes;
}

std::string catalog::publish(const uuid& disk, std::string_view kind, const published_levels& levels) {
  auto bytes = command_of(catalog_verb::publish);
  put_levels(bytes, kind, disk, levels);
  return bytes;
}

catalog::effect catalog::apply(log_index index, std::string_view command) {
  version_ = index.value();
  number_reader in{command};
  switch (in.next<catalog_verb>()) {
  case catalog_verb::create: return {add(take_entry(in))};
  case catalog_verb::remove: return {erase(in.next<group_id>())};
  case catalog_verb::record_members: {
    const auto found = groups_.find(in.next<group_id>());
    auto members = take_group_members(in);
    if (found == groups_.end())
      return {{version_}};
    if (members.version > found->second.members.version || TROUPE_MUTANT(catalog_takes_older_members))
      found->second.members = std::move(members);
    return {{version_, found->first}};
  }
  case catalog_verb::publish: {
    const auto [key, published] = take_levels(in);
    auto& known = levels_.try_emplace(key, published).first->second;
    const auto promised = higher_of(known.levels.promised, published.levels.promised);
    known = published.boot >= known.boot ? published : known;
    known.levels.promised = promised;
    return {{version_}, key.first};
  }
  }
  return {{version_, {}, "the catalog does not know that command"}};
}

catalog_answer catalog::add(catalog_entry founded) {
  const auto refuse = [this](std::string why) { return catalog_answer{version_, {}, std::move(why)}; };
  if (const auto* id = find(founded.name)) {
    const auto& kind = groups_.at(*id).kind;
    return kind == founded.kind
        ? catalog_answer{version_, *id}
        : refuse("the group of that name is of the kind \"" + kind + "\"; take another name, or remove that group");
  }
  if (groups_.size() >= most_groups)
    return refuse("the cluster has " + std::to_string(most_groups) + " groups, which is the most; remove one first");
  if (TROUPE_MUTANT(catalog_reuses_id))
    last_group_ = groups_.empty() ? group_id{} : groups_.rbegin()->first;
  if (last_group_.next() == status_group)
    return refuse("the cluster has used all ids of groups");
  last_group_ = last_group_.next();
  ids_.emplace(founded.name, last_group_);
  groups_.emplace(last_group_, std::move(founded));
  return {version_, last_group_};
}

catalog_answer catalog::erase(group_id id) {
  if (id == group_id{} || id > last_group_)
    return {version_, {}, "there has never been a group " + std::to_string(id.value())};
  if (const auto gone = groups_.extract(id))
    ids_.erase(gone.mapped().name);
  return {version_, id};
}

const catalog_entry* catalog::find(group_id id) const {
  const auto found = groups_.find(id);
  return found != groups_.end() ? &found->second : nullptr;
}

const group_id* catalog::find(std::string_view name) const {
  const auto found = ids_.find(name);
  return found != ids_.end() ? &found->second : nullptr;
}

const published_levels* catalog::find(const uuid& disk, const std::string& kind) const {
  const auto found = levels_.find({kind, disk});
  return found != levels_.end() ? &found->second : nullptr;
}

std::string catalog::encode() const {
  std::string bytes;
  put_numbers(bytes, catalog_format, version_, last_group_, groups_.size(), levels_.size());
  for (const auto& [id, entry] : groups_) {
    put_numbers(bytes, id);
    put_entry(bytes, entry);
  }
  for (const auto& [key, published] : levels_)
    put_levels(bytes, key.first, key.second, published);
  return bytes;
}

catalog catalog::decode(std::string_view bytes) {
  number_reader in{bytes};
  const auto format = in.next();
  catalog read;
  in.take(read.version_, read.last_group_);
  const auto groups = in.count();
  const auto levels = in.count();
  for (std::size_t i = 0; i < groups; ++i) {
    const auto id = in.next<group_id>();
    read.ids_.emplace(read.groups_.emplace(id, take_entry(in)).first->second.name, id);
  }
  for (std::size_t i = 0; i < levels; ++i)
    read.levels_.insert(take_levels(in));
  if (format != catalog_format || !in.complete())
    throw std::runtime_error{"the catalog of groups was written by a newer release; run that one"};
  return read;
}

std::shared_ptr<state_machine> make_catalog_machine(std::function<void(catalog_update)> notify) {
  return std::make_shared<catalog_machine>(std::move(notify));
}

} // namespace troupe::groups
