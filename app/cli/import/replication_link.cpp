#include "app/cli/import/replication_link.hpp"

#include "app/cli/backup/given_up.hpp"
#include "app/cli/progress_line.hpp"
#include "app/cli/real_time.hpp"
#include "app/protocol/integer.hpp"
#include "messages/phrases.hpp"

#include <algorithm>
#include <iterator>
#include <sstream>
#include <thread>
#include <utility>

namespace troupe::importing {

namespace {

using namespace std::chrono_literals;

/// Beyond this the stream is left to wait at the source.
constexpr std::uint64_t most_spooled_bytes = std::uint64_t{16} << 30;
/// A master sends PING every ten seconds by default.
constexpr duration least_silence = 15s;

/// Reads `ip=HOST,port=PORT,...`. An importer has the port 0.
std::optional<endpoint> replica_in(const std::string& field) {
  const auto at = field.find(",port=");
  if (!field.starts_with("ip=") || at == std::string::npos)
    return std::nullopt;
  const auto port = strict_integer(field.substr(at + 6, field.find(',', at + 6) - at - 6)).value_or(0);
  return port == 0 ? std::nullopt
                   : parse_endpoint(to_string(endpoint{field.substr(3, at - 3), static_cast<std::uint16_t>(port)}));
}

} // namespace

std::string field_of_info(const std::string& info, const std::string& name) {
  const auto at = info.find('\n' + name + ':');
  const auto begin = at + name.size() + 2;
  return at == info.npos ? "" : info.substr(begin, info.find('\r', begin) - begin);
}

std::optional<source_status> status_in_info(const std::string& info) {
  const auto offset = strict_integer(field_of_info(info, "master_repl_offset"));
  if (!offset)
    return std::nullopt;
  source_status found{field_of_info(info, "master_replid"),
                      field_of_info(info, "master_replid2"),
                      *offset,
                      strict_integer(field_of_info(info, "second_repl_offset")).value_or(0),
                      field_of_info(info, "master_link_status") == "down",
                      field_of_info(info, "master_failover_state") == "waiting-for-sync"};
  if (const auto port = strict_integer(field_of_info(info, "master_port")))
    found.replica_of = {field_of_info(info, "master_host"), static_cast<std::uint16_t>(*port)};
  for (auto i = 0; !field_of_info(info, "slave" + std::to_string(i)).empty(); ++i)
    if (const auto replica = replica_in(field_of_info(info, "slave" + std::to_string(i))))
      found.replicas.push_back(*replica);
  return found;
}

replication_link::replication_link(const import_settings& settings, source_master master, listener notify)
    : settings_{settings}, master_{std::move(master)}, notify_{std::move(notify)},
      replica_{connection_to({master_.address}, settings.source_access, settings.timeout)},
      observer_{connection_to({master_.address}, settings.source_access, settings.timeout)}, pause_{settings, master_} {
}

void replication_link::fail(const resp_reply& why) const {
  auto words = in_plain(why.text, 400);
  if (words.ends_with('.'))
    words.pop_back();
  if (why.is_error("NOAUTH") || why.is_error("WRONGPASS"))
    words += "; give its password with --from-password-file, and its user with --from-user";
  else if (why.is_error("NOPERM"))
    words += std::string{"; its user needs +info +psync +replconf"} + (is_in_redis_cluster_ ? " +cluster|nodes" : "");
  else if (why.is_error("ERR") && words.find("unknown command") != words.npos)
    words += "; it takes no replicas, so use troupe restore";
  else if (why.is_lost() && observer_.has_connected() && history_.empty() && !settings_.source_access.credentials)
    words += "; if it needs TLS, give --from-tls-ca";
  else if (why.is_lost())
    words += "; if a replica has taken its place, give that as --from";
  throw backup::given_up{why.is_lost() ? exit_code::unreachable : exit_code::failed,
                         "the source " + to_string(master_.address) + ": " + words};
}

source_cluster replication_link::cluster_in(const resp_reply& nodes) const {
  if (nodes.what != resp_reply::kind::bulk)
    fail(nodes);
  source_cluster found{nodes.text, master_.address};
  if (found.is_migrating)
    fail({resp_reply::kind::error,
          "it is a node of a Redis Cluster, and is migrating slots away, so a copy could lack keys; import while no "
          "slot moves"});
  return found;
}

source_status replication_link::checked(source_status status, const resp_reply& nodes) {
  if (is_in_redis_cluster_) {
    const auto cluster = cluster_in(nodes);
    if (cluster.own_slots != master_.slots)
      fail({resp_reply::kind::error,
            "slots have moved to or from it, so a copy could lack keys; import while no slot moves"});
    status.topology = cluster.topology();
    status.replicas.insert(status.replicas.end(), cluster.own_replicas.begin(), cluster.own_replicas.end());
  }
  if (status.replica_of && needs_master_)
    fail({resp_reply::kind::error,
          "it is a replica now, as after a failover, and may lack writes; go on at its master, with --from "
              + to_string(*status.replica_of)});
  needs_master_ = !status.replica_of;
  return status;
}

endpoint replication_link::reachable_address(const source_master& master) const {
  if (master.announced_name.empty())
    return master.address;
  endpoint named{master.announced_name, master.address.port};
  const auto deadline = now() + std::min<duration>(settings_.timeout, 10s);
  auto connection = connection_to({named}, settings_.source_access, settings_.timeout);
  const auto nodes = connection.try_once({{"CLUSTER", "NODES"}}, {deadline, deadline}).replies.front();
  const bool has_replied = nodes.what == resp_reply::kind::bulk;
  if (has_replied && source_cluster{nodes.text, named}.own_id == master.id)
    return named;
  notify_("the announced name " + in_plain(to_string(named), 300) + " does not lead to its master ("
          + (has_replied ? "another node replies" : in_plain(nodes.text, 400)) + "); trying "
          + to_string(master.address));
  return master.address;
}

resp_reply replication_link::ask(const std::vector<std::string>& command) {
  return observer_.call({command}, {.repeats = false, .waits_for_nodes = false}, settings_.timeout).replies.front();
}

std::vector<source_master> replication_link::find_masters() {
  static_cast<void>(read_info());
  if (!is_in_redis_cluster_)
    return {master_};
  auto found = cluster_in(ask({"CLUSTER", "NODES"}));
  std::size_t slots = 0;
  for (const auto& each : found.masters)
    slots += each.slots.count();
  if (slots != slot_count)
    fail({resp_reply::kind::error,
          "its Redis Cluster has only " + std::to_string(slots)
              + " of 16384 slots, so a copy could lack keys; see redis-cli --cluster check"});
  if (found.own_slots.all())
    return {master_};
  for (auto& each : found.masters)
    each.address = reachable_address(each);
  return std::move(found.masters);
}

source_status replication_link::require_status() {
  auto found = read_info();
  return checked(std::move(found), is_in_redis_cluster_ ? ask({"CLUSTER", "NODES"}) : resp_reply{});
}

source_status replication_link::read_info() {
  const auto reply = ask({"INFO"});
  if (reply.what != resp_reply::kind::bulk)
    fail(reply);
  const auto found = status_in_info(reply.text);
  if (!found || field_of_info(reply.text, "server_name") == "troupe")
    fail({resp_reply::kind::error, "it is no Redis or Valkey that takes replicas; use troupe backup and restore"});
  is_in_redis_cluster_ = field_of_info(reply.text, "cluster_enabled") == "1";
  master_.is_valkey = !field_of_info(reply.text, "valkey_version").empty();
  return *found;
}

std::optional<source_status> replication_link::status(bool checks_pause) {
  const auto deadline = now() + 2s;
  cluster_connection::command_list questions{{"INFO", checks_pause ? "default" : "replication"}};
  if (is_in_redis_cluster_)
    questions.push_back({"CLUSTER", "NODES"});
  const auto replies = observer_.try_once(questions, {deadline, deadline}).replies;
  auto found = status_in_info(replies.front().text);
  if (!found || replies.back().what != resp_reply::kind::bulk)
    return std::nullopt;
  if (checks_pause)
    found->pause = pause_.check(replies.front().text);
  return checked(std::move(*found), replies.back());
}

bool replication_link::read_more() {
  for (const auto deadline = now() + settings_.timeout; socket().is_open() && now() < deadline;) {
    if (while_waiting_)
      while_waiting_();
    if (const auto bytes = socket().receive_bytes(1s); !bytes.empty()) {
      unread_ += bytes;
      return true;
    }
  }
  return false;
}

resp_reply replication_link::read_line() {
  for (;;) {
    unread_.erase(0, unread_.find_first_not_of('\n'));
    if (const auto end = unread_.find("\r\n"); end != unread_.npos) {
      const auto line = unread_.substr(0, end);
      unread_.erase(0, end + 2);
      return line.starts_with('-') ? resp_reply{resp_reply::kind::error, line.substr(1)}
                                   : resp_reply{resp_reply::kind::status, line};
    }
    if (unread_.size() > 4096)
      return {resp_reply::kind::error, "its reply to PSYNC is not that of Redis"};
    if (!read_more())
      return {resp_reply::kind::lost, socket().is_open() ? phrases::timed_out : socket().trouble()};
  }
}

resp_reply replication_link::ask_for_stream(const std::string& history, std::int64_t first) {
  socket().close();
  unread_.clear();
  const auto deadline = now() + settings_.timeout;
  // Without a version, Valkey 9 sends its old RDB format, which has no deadlines of fields. Redis refuses that option.
  auto greeted = replica_.try_once({{"REPLCONF", "capa", "eof", "capa", "psync2"}, {"REPLCONF", "version", "9.0.0"}},
                                   {deadline, deadline});
  if (!greeted.replies.front().is_ok())
    return std::move(greeted.replies.front());
  socket().send({"PSYNC", history, std::to_string(first)}, settings_.timeout);
  return read_line();
}

std::int64_t replication_link::fetch_rdb(spool& file, const listener& progress) {
  while_waiting_ = [progress] { progress("waiting for the source's RDB file"); };
  const auto accepted = ask_for_stream("?", -1);
  std::istringstream words{accepted.text};
  std::string kind;
  if (!(words >> kind >> history_ >> received_) || kind != "+FULLRESYNC")
    fail(accepted);
  // A diskless source does not know the size. It ends the file with the mark that it has announced.
  const auto head = read_line();
  const auto mark = head.text.starts_with("$EOF:") ? head.text.substr(5) : "";
  const auto size = head.text.starts_with('$') ? strict_integer(head.text.substr(1)).value_or(0) : 0;
  if (mark.empty() && size <= 0)
    fail(head);
  const auto total = static_cast<std::uint64_t>(size);
  for (std::string tail;;) {
    const auto part = std::string_view{unread_}.substr(0, mark.empty() ? total - file.size() : unread_.size());
    file.append(part);
    tail += part;
    tail.erase(0, tail.size() - std::min(tail.size(), mark.size()));
    unread_.erase(0, part.size());
    while_waiting_ = [progress,
                      line = "receiving the RDB file: " + size_in_words(file.size())
                          + (mark.empty() ? " of " + size_in_words(total) : "")] { progress(line); };
    if (mark.empty() ? file.size() == total : tail == mark)
      break;
    if (!read_more())
      fail({resp_reply::kind::lost, "the transfer of its RDB file broke off; its log may name the cause"});
  }
  while_waiting_ = nullptr;
  const auto offset = received_;
  keep(std::exchange(unread_, {}));
  return offset;
}

void replication_link::resume(const source_position& from) {
  history_ = from.history;
  received_ = acknowledged_ = from.offset;
  broken_at_ = now();
  for (reconnect(); !is_connected(); reconnect())
    std::this_thread::sleep_for(100ms);
}

void replication_link::keep(std::string_view bytes) {
  stream_.append(bytes);
  received_ += static_cast<std::int64_t>(bytes.size());
  received_at_ = now();
}

void replication_link::reconnect() {
  if (!broken_at_) {
    broken_at_ = now();
    notify_("the connection to the source broke at offset " + std::to_string(received_) + "; reconnecting");
  }
  const auto reply = ask_for_stream(history_, received_ + 1);
  if (reply.text.starts_with("+CONTINUE")) {
    if (const auto blank = reply.text.find(' '); blank != reply.text.npos)
      history_ = reply.text.substr(blank + 1);
    notify_("resumed at offset " + std::to_string(received_)
            + (master().slots.all() ? "" : " of " + to_string(master().address)));
    broken_at_.reset();
    return keep(std::exchange(unread_, {}));
  }
  socket().close();
  const bool may_pass = reply.is_lost() || reply.is_error("NOMASTERLINK") || backup::is_no_leader(reply);
  if (may_pass && now() - *broken_at_ <= settings_.timeout)
    return;
  static_cast<void>(status()); // It throws if a failover is the cause.
  if (reply.text.starts_with("+FULLRESYNC"))
    throw must_begin_again{"the source no longer has its writes behind offset " + std::to_string(received_)
                           + "; unless it has restarted, raise its repl-backlog-size"};
  fail(reply);
}

void replication_link::receive(duration wait) {
  if (!is_connected())
    reconnect();
  if (!is_connected() || stream_.size() >= most_spooled_bytes) {
    std::this_thread::sleep_for(wait);
    received_at_ = now();
  }
  for (int reads = 0; reads < 256 && stream_.size() < most_spooled_bytes; ++reads) {
    const auto bytes = socket().receive_bytes(reads == 0 ? wait : duration{});
    if (bytes.empty())
      break;
    keep(bytes);
  }
  if (now() - received_at_ > std::max(settings_.timeout, least_silence))
    socket().close();
  if (now() - acknowledged_at_ >= 1s)
    acknowledge(acknowledged_);
}

void replication_link::acknowledge(std::int64_t offset) {
  acknowledged_ = offset;
  acknowledged_at_ = now();
  socket().send({"REPLCONF", "ACK", std::to_string(offset)}, settings_.timeout);
}

} // namespace troupe::importing
