#include "actors/groups/catalog_client.hpp"

#include "actors/groups/group_change.hpp"

#include <utility>

namespace troupe::groups {

namespace {

using ending = change_result::kind;

std::string why_no_reply(refusal why) {
  return "the catalog has not replied: " + std::string{in_words(why)};
}

} // namespace

void catalog_client::add(operation what, std::string content, continuation then) {
  if (is_closed_)
    return then(std::unexpected{refusal::stopped});
  open_[++last_number_] = {std::move(then)};
  unsent_.push_back({last_number_, what, std::move(content)});
}

void catalog_client::command(std::string content, continuation then) {
  add(operation::command, std::move(content), std::move(then));
}

void catalog_client::read(continuation then) {
  add(operation::query, {}, std::move(then));
}

std::vector<catalog_client::request> catalog_client::take_requests(instant now) {
  for (const auto& each : unsent_)
    open_.at(each.number).deadline = now + deadline_;
  return std::exchange(unsent_, {});
}

void catalog_client::note_members(group_id id, const membership& members) {
  if (auto& known = unrecorded_[id]; members.version > known.version)
    known = members;
}

void catalog_client::inform(std::vector<std::string> commands, const std::function<void()>& on_refusal) {
  std::erase_if(unrecorded_, [&](const auto& each) {
    const auto* entry = catalog_.find(each.first);
    const bool is_newer = entry != nullptr && entry->members.version < each.second.version;
    if (is_newer)
      commands.push_back(catalog::record_members(each.first, each.second));
    return !is_newer;
  });
  informing_ = commands.size();
  for (auto& each : commands)
    command(std::move(each), [this, on_refusal](const result& reply) {
      --informing_;
      if (!reply)
        on_refusal();
    });
}

void catalog_client::note_reply(std::uint64_t number, const outcome& reply) {
  if (auto one = open_.extract(number)) {
    one.mapped().reply = reply.refused ? result{std::unexpect, *reply.refused} : decode_catalog_answer(reply.answer);
    replied_.push_back(std::move(one.mapped()));
  }
}

void catalog_client::step(std::uint64_t version, instant now) {
  for (auto& each : std::exchange(replied_, {}))
    if (!each.reply || each.reply->version <= version)
      each.then(each.reply);
    else if (now >= each.deadline)
      each.then(std::unexpected{refusal::uncertain});
    else
      replied_.push_back(std::move(each));
}

void catalog_client::retry() {
  for (const auto& look : std::exchange(next_looks_, {}))
    look();
}

void catalog_client::close() {
  is_closed_ = true;
  unsent_.clear();
  for (auto& [number, each] : std::exchange(open_, {}))
    replied_.push_back(std::move(each));
  for (const auto& each : std::exchange(replied_, {}))
    each.then(std::unexpected{refusal::uncertain});
  retry();
}

// -- the program's calls ---------------------------------------------------------------------------------------------

group_result catalog_client::result_of(group_id id) const {
  const auto* entry = catalog_.find(id);
  return entry != nullptr ? group_result{ending::done, {}, id, entry->kind, entry->members.ids().members()}
                          : group_result{ending::done, {}, id};
}

void catalog_client::change(std::string content, const result_handler& then) {
  command(std::move(content), [this, then](const result& reply) {
    if (!reply)
      then({reply.error() == refusal::uncertain ? ending::unknown : ending::not_done, why_no_reply(reply.error())});
    else
      then(reply->why_not.empty() ? result_of(reply->group) : group_result{ending::not_done, reply->why_not});
  });
}

// A host that has just started, or is being founded, may not know the hosts yet. A read waits for that.
void catalog_client::ask(const group_spec& spec, const result_handler& then, bool has_read) {
  if (const auto named = check_names(spec.kind, spec.name); !named)
    return then({ending::not_done, named.error()});
  const auto founders = founders_of(spec, hosts_);
  if (founders)
    return change(catalog::create({spec.kind, spec.name, *founders}), then);
  if (!has_read)
    return read([this, spec, then](const result& reply) {
      reply ? ask(spec, then, true) : then({ending::not_done, why_no_reply(reply.error())});
    });
  const auto* id = catalog_.find(spec.name); // A founder may have retired since.
  then(id != nullptr && catalog_.find(*id)->kind == spec.kind ? result_of(*id)
                                                              : group_result{ending::not_done, founders.error()});
}

void catalog_client::ask(const std::string& name, const result_handler& then) {
  read([this, name, then](const result& reply) {
    if (!reply)
      return then({ending::unknown, why_no_reply(reply.error())});
    const auto* id = catalog_.find(name);
    then(id != nullptr ? result_of(*id) : group_result{ending::not_done, "there is no group of that name"});
  });
}

void catalog_client::ask(group_id id, const result_handler& then) {
  change(catalog::remove(id), then);
}

void catalog_client::check_leaving(peer_id host, bool is_replaced, const refusal_handler& then, int looks) {
  read([=, this](const result& reply) {
    auto why = reply ? why_host_stays(catalog_, hosts_, host, is_replaced) : why_no_reply(reply.error());
    if (reply && !why.empty() && looks > 1)
      next_looks_.emplace_back([=, this] { check_leaving(host, is_replaced, then, looks - 1); });
    else
      then(std::move(why));
  });
}

} // namespace troupe::groups
