#include "actors/shards/routing/status_exchange.hpp"

#include "messages/single_entry.hpp"
#include "troupe/shards.hpp"

namespace troupe::sharding {

namespace {

/// Never renumbered.
enum class status_code : std::uint8_t { report = 1, notice = 2, relayed = 3, transfer = 4, evaluation = 5 };

/// The tags of a report's further fields. Never renumbered.
enum class report_field : std::uint64_t {
  figures = 1,
  sizes = 2,
  zone = 10,
  budget = 11,
  reserved = 12,
  senders = 30,
  unready = 31,
  paces = 32,
  last_cancelled = 33,
  log_ends = 40,
  full_disks = 50,
};

/// Appends the field that `put_content` writes, unless it writes nothing.
void put_report_field(std::string& out, report_field tag, const auto& put_content) {
  std::string content;
  put_content(content);
  if (content.empty())
    return;
  put_numbers(out, tag);
  put_bytes(out, content);
}

void put_report_fields(std::string& body, const node_report& own) {
  put_report_field(body, report_field::figures, [&](std::string& out) {
    for (const auto& [group, each] : own.figures)
      put_numbers(out, group, each.term, each.leader, each.commit, each.applied, each.leader_changes, each.commit_count,
                  each.commit_sum_us, each.load.commands, each.load.queries, each.lag);
  });
  put_report_field(body, report_field::budget, [&](std::string& out) {
    if (own.budget)
      put_numbers(out, *own.budget, own.evictable);
  });
  put_report_field(body, report_field::reserved, [&](std::string& out) {
    for (const auto& [move, bytes] : own.reserved)
      put_numbers(out, move, bytes);
  });
  put_report_field(body, report_field::zone, [&](std::string& out) { out = own.zone; });
  put_report_field(body, report_field::sizes, [&](std::string& out) {
    for (const auto& [group, sizes] : own.sizes) {
      put_numbers(out, group, sizes.size());
      for (const auto& [shard, size] : sizes)
        put_numbers(out, shard, size.bytes, size.keys);
    }
  });
  put_report_field(body, report_field::senders, [&](std::string& out) {
    for (const auto node : own.senders)
      put_numbers(out, node);
  });
  put_report_field(body, report_field::unready, [&](std::string& out) {
    for (const auto group : own.unready)
      put_numbers(out, group);
  });
  put_report_field(body, report_field::paces, [&](std::string& out) {
    for (const auto& [shard, pace] : own.paces)
      put_numbers(out, shard, pace);
  });
  put_report_field(body, report_field::last_cancelled, [&](std::string& out) {
    if (const auto& last = own.last_cancelled) {
      put_numbers(out, last->shard, last->move.number, last->move.from, last->move.to, last->seconds_ago);
      put_bytes(out, last->why);
    }
  });
  put_report_field(body, report_field::log_ends, [&](std::string& out) {
    for (const auto& [group, end] : own.log_ends)
      put_numbers(out, group, end.term, end.index);
  });
  put_report_field(body, report_field::full_disks, [&](std::string& out) {
    if (own.full_disk_cause != disk_fault::none || !own.refusing.empty())
      put_numbers(out, own.full_disk_cause);
    for (const auto& [group, nodes] : own.refusing)
      for (const auto node : nodes)
        put_numbers(out, group, node);
  });
}

void take_full_disks(number_reader& in, node_report& report) {
  in.take(report.full_disk_cause);
  while (!in.rest().empty())
    in.take(report.refusing[in.next<group_id>()].emplace_back());
}

/// Skips a field of a later release.
void take_report_field(report_field tag, number_reader& in, node_report& report) {
  switch (tag) {
  case report_field::figures:
    while (!in.rest().empty()) {
      auto& each = report.figures[in.next<group_id>()];
      in.take(each.term, each.leader, each.commit, each.applied, each.leader_changes, each.commit_count,
              each.commit_sum_us, each.load.commands, each.load.queries, each.lag);
    }
    break;
  case report_field::budget:
    report.budget = in.next();
    report.evictable = in.next();
    break;
  case report_field::reserved:
    while (!in.rest().empty())
      in.take(report.reserved[in.next()]);
    break;
  case report_field::zone: report.zone = in.rest().substr(0, longest_zone_name); break;
  case report_field::log_ends:
    while (!in.rest().empty()) {
      auto& end = report.log_ends[in.next<group_id>()];
      in.take(end.term, end.index);
    }
    break;
  case report_field::full_disks: take_full_disks(in, report); break;
  case report_field::sizes:
    while (!in.rest().empty()) {
      auto& sizes = report.sizes[in.next<group_id>()];
      for (auto left = in.count(); left > 0; --left) {
        auto& size = sizes[in.next<shard_id>()];
        in.take(size.bytes, size.keys);
      }
    }
    break;
  case report_field::senders:
    while (!in.rest().empty())
      report.senders.insert(in.next<peer_id>());
    break;
  case report_field::unready:
    while (!in.rest().empty())
      report.unready.insert(in.next<group_id>());
    break;
  case report_field::paces:
    while (!in.rest().empty())
      in.take(report.paces[in.next<shard_id>()]);
    break;
  case report_field::last_cancelled: {
    cancelled_move last;
    in.take(last.shard, last.move.number, last.move.from, last.move.to, last.seconds_ago);
    last.why = in.bytes();
    report.last_cancelled = std::move(last);
    break;
  }
  }
}

/// Returns nothing if the bytes are malformed.
std::optional<node_report> take_node_report(number_reader& in) {
  node_report report;
  in.take(report.is_full, report.is_disk_full, report.is_behind);
  for (auto left = in.count(); left > 0; --left)
    in.take(report.replicas[in.next<group_id>()]);
  for (auto left = in.count(); left > 0; --left)
    report.wants_to_lead.insert(in.next<group_id>());
  for (auto left = in.count(); left > 0; --left) {
    auto& group = report.leads[in.next<group_id>()];
    in.take(group.term, group.is_time_ahead);
    for (auto nodes = in.count(); nodes > 0; --nodes)
      group.lagging.insert(in.next<peer_id>());
    for (auto shards = in.count(); shards > 0; --shards)
      in.take(group.served[in.next<shard_id>()]);
  }
  while (!in.rest().empty()) {
    const auto tag = in.next<report_field>();
    number_reader content{in.bytes()};
    take_report_field(tag, content, report);
    if (!content.sound())
      return std::nullopt;
  }
  return in.sound() ? std::optional{std::move(report)} : std::nullopt;
}

} // namespace

std::vector<status_exchange::frame> status_exchange::encode(const node_report& own,
                                                            const std::vector<peer_id>& receivers) {
  std::string body;
  put_numbers(body, ++sequence_, own.is_full, own.is_disk_full, own.is_behind, own.replicas.size());
  for (const auto& [group, health] : own.replicas)
    put_numbers(body, group, health);
  put_numbers(body, own.wants_to_lead.size());
  for (const auto group : own.wants_to_lead)
    put_numbers(body, group);
  put_numbers(body, own.leads.size());
  for (const auto& [id, group] : own.leads) {
    put_numbers(body, id, group.term, group.is_time_ahead, group.lagging.size());
    for (const auto node : group.lagging)
      put_numbers(body, node);
    put_numbers(body, group.served.size());
    for (const auto& [shard, epoch] : group.served)
      put_numbers(body, shard, epoch);
  }
  put_report_fields(body, own);
  std::vector<frame> frames;
  for (const auto to : receivers) {
    auto& bytes = frames.emplace_back(frame{to, {}}).bytes;
    put_numbers(bytes, status_code::report, start_, notices_sent_[to]);
    bytes += body;
  }
  return frames;
}

status_exchange::frame status_exchange::encode_notice(peer_id to, std::string_view notice) {
  frame made{to, {}};
  put_numbers(made.bytes, status_code::notice, start_, ++notices_sent_[to]);
  made.bytes += notice;
  return made;
}

status_exchange::frame status_exchange::encode_transfer(peer_id to, const transfer_order& order) {
  frame made{to, {}};
  put_numbers(made.bytes, status_code::transfer, order.group, order.from, order.to);
  return made;
}

status_exchange::frame status_exchange::encode_evaluation(peer_id to, const evaluation_report& report) {
  const auto direct = make_forward(report, to);
  frame made{to, {}};
  put_numbers(made.bytes, status_code::evaluation, report.group);
  made.bytes += first_entry(direct.block).content;
  return made;
}

status_exchange::frame status_exchange::wrap(peer_id origin, const frame& inner, peer_id relay) {
  frame made{relay, {}};
  put_numbers(made.bytes, status_code::relayed, origin, inner.to);
  made.bytes += inner.bytes;
  return made;
}

std::optional<status_exchange::relayed> status_exchange::unwrap(std::string_view bytes) {
  number_reader in{bytes};
  if (in.next<status_code>() != status_code::relayed)
    return std::nullopt;
  relayed found;
  in.take(found.origin, found.receiver);
  found.bytes = in.rest();
  return in.sound() ? std::optional{found} : std::nullopt;
}

status_exchange::received status_exchange::decode(peer_id from, std::string_view bytes) {
  number_reader in{bytes};
  const auto code = in.next<status_code>();
  received out;
  if (code == status_code::transfer) {
    transfer_order order;
    in.take(order.group, order.from, order.to);
    if (in.sound())
      out.transfer = order;
    return out;
  }
  if (code == status_code::evaluation) {
    const envelope about{in.next<group_id>(), from, nobody, {}};
    if (in.sound())
      out.evaluation = decode_evaluation_report(about, in.rest());
    return out;
  }
  const auto start = in.next();
  const auto notices = in.next();
  auto& known = senders_[from];
  if (!in.sound() || start < known.start || (code != status_code::report && code != status_code::notice))
    return {};
  if (start > known.start)
    known = {start};
  out.has_lost_notices = notices > known.notices + (code == status_code::notice ? 1 : 0);
  known.notices = std::max(known.notices, notices);
  if (code == status_code::notice) {
    out.notice = in.rest();
  } else if (const auto sequence = in.next(); sequence > known.sequence) {
    known.sequence = sequence;
    out.report = take_node_report(in);
  }
  return out;
}

} // namespace troupe::sharding
