// Streams against plain maps, with random histories: what they hold, that views of them stay, and that their
// checksum follows from what they are made of.
#include "app/kv/stream.hpp"

#include "app/kv/command.hpp"
#include "app/store/execute.hpp"
#include "tests/server/app/kv_world.hpp"

#include <doctest/doctest.h>

#include <map>
#include <random>
#include <set>

using namespace troupe::kv;

namespace {

using texts = std::vector<std::string_view>;

stream_value again(const stream_value& value, generation now) {
  auto rows = value.rows();
  for (auto& row : rows)
    row = row.copied(now);
  return stream_value::from_rows(value.about(), std::move(rows), now);
}

std::vector<stream_id> ids_of(const stream_value& stream) {
  std::vector<stream_id> all;
  stream.walk(0, [&](const stream_value::entry& each) { return all.push_back(each.id), true; });
  return all;
}

std::size_t memory_of(const stream_value& stream) {
  std::size_t bytes = 0;
  for (const auto& row : stream.rows())
    bytes += row.memory_bytes();
  return bytes;
}

/// What a group was given: by id, to whom and how often.
using deliveries = std::map<stream_id, std::pair<std::uint64_t, std::uint64_t>>;

deliveries deliveries_of(const stream_value& stream, std::uint64_t group) {
  deliveries all;
  stream.walk_deliveries(group, {}, [&](const stream_value::delivery& each) {
    return all.emplace(each.id, std::pair{each.consumer, each.count}), true;
  });
  return all;
}

} // namespace

TEST_CASE("a stream holds the entries that a set of ids would, and pictures of it stay") {
  std::mt19937_64 random{11};
  stream_value stream;
  std::set<stream_id> wanted;
  generation now = 1;
  std::vector<std::pair<stream_value, std::vector<stream_id>>> views;
  for (int step = 0; step < 20'000; ++step) {
    const auto any = stream.size() > 0 ? stream.at(random() % stream.size()).id : stream_id{};
    if (random() % 3 > 0) {
      const auto id =
          random() % 2 == 0 ? *id_after(stream.last) : stream_id{stream.last.ms + 1 + random() % 300, random() % 1000};
      stream.add(now, id, texts{"field", "value"});
      wanted.insert(id);
    } else {
      REQUIRE(stream.erase(now, any) == (wanted.erase(any) == 1));
    }
    if (step % 4000 == 3999) {
      const auto count = random() % (stream.size() / 2);
      stream.erase_first(now, count);
      wanted.erase(wanted.begin(), std::next(wanted.begin(), static_cast<std::ptrdiff_t>(count)));
    }
    if (step % 500 == 0) {
      const auto all = ids_of(stream);
      REQUIRE((all == std::vector(wanted.begin(), wanted.end())));
      CHECK(stream.first_from(any)
            == static_cast<std::uint64_t>(std::distance(wanted.begin(), wanted.lower_bound(any))));
      CHECK(stream.find(any).has_value() == wanted.contains(any));
      CHECK(again(stream, now).sum() == stream.sum());
      views.emplace_back(stream, all);
      ++now;
    }
  }
  for (const auto& [view, then] : views)
    CHECK((ids_of(view) == then));
}

TEST_CASE("an entry gives back its fields and values, whatever they are") {
  stream_value stream;
  const std::string large(100'000, 'x');
  const texts parts{"", "", std::string_view{"\0\xff", 2}, large, "a", "1", "a", "2"};
  stream.add(1, {~std::uint64_t{0}, ~std::uint64_t{0}}, parts);
  texts found;
  const auto entry = stream.at(0);
  for (command_reader reader{entry.parts};;) {
    const auto part = reader.next();
    if (!part)
      break;
    found.push_back(*part);
  }
  CHECK((found == parts));
  CHECK((entry.id == greatest_id));
}

TEST_CASE("ids go on from the greatest sequence number to the next millisecond") {
  constexpr auto most = ~std::uint64_t{0};
  CHECK((id_after({5, most}) == stream_id{6, 0}));
  CHECK((id_before({6, 0}) == stream_id{5, most}));
  CHECK_FALSE(id_after(greatest_id));
  CHECK_FALSE(id_before({}));
}

TEST_CASE("groups keep what was delivered to whom") {
  std::mt19937_64 random{12};
  stream_value stream;
  generation now = 1;
  std::map<std::string, deliveries> wanted;
  const std::vector<std::string> names{"", "a", std::string{"a\0", 2}, "a group with a longer name", "b"};
  for (int step = 0; step < 20'000; ++step) {
    const auto& name = names[random() % names.size()];
    auto group = stream.find_group(name);
    REQUIRE(group.has_value() == wanted.contains(name));
    if (!group) {
      stream_value::group made;
      made.name = name;
      made.last = {random() % 9, 1};
      stream.put_group(now, made);
      wanted[name];
      continue;
    }
    const auto number = group->number;
    auto& its = wanted[name];
    const stream_id id{random() % 500, random() % 300};
    const auto& consumer_name = names[random() % names.size()];
    auto consumer = stream.find_consumer(number, consumer_name);
    if (!consumer) {
      consumer = stream_value::consumer{consumer_name, step};
      stream.put_consumer(now, number, *consumer);
    }
    const auto to = consumer->number;
    switch (random() % 1000) {
    case 0:
      stream.erase_group(now, number);
      wanted.erase(name);
      break;
    case 1:
    case 2:
      stream.erase_consumer(now, number, to);
      std::erase_if(its, [&](const auto& each) { return each.second.first == to; });
      break;
    default:
      if (random() % 3 > 0) {
        stream.put_delivery(now, number, {id, to, step, random() % 1000});
        its[id] = {to, stream.find_delivery(number, id)->count};
      } else {
        REQUIRE(stream.erase_delivery(now, number, id) == (its.erase(id) == 1));
      }
    }
    if (step % 1000 != 0)
      continue;
    ++now;
    CHECK(again(stream, now).sum() == stream.sum());
    CHECK(stream.group_count() == wanted.size());
    auto next = wanted.begin();
    stream.walk_groups([&](const stream_value::group& each) {
      REQUIRE(each.name == next->first);
      REQUIRE((deliveries_of(stream, each.number) == next->second));
      std::uint64_t held = 0;
      stream.walk_consumers(each.number, [&](const stream_value::consumer& one) {
        stream.walk_held(each.number, one.number, {}, [&](const stream_value::delivery& its_own) {
          REQUIRE(its_own.consumer == one.number);
          return ++held > 0;
        });
      });
      CHECK(held == next->second.size());
      ++next;
    });
  }
  while (stream.group_count() > 0) {
    std::vector<std::uint64_t> numbers;
    stream.walk_groups([&](const stream_value::group& each) { numbers.push_back(each.number); });
    stream.erase_group(now, numbers.front());
  }
  CHECK(memory_of(stream) == 0);
}

TEST_CASE("whole blocks are up to 100 entries, or 4 KiB") {
  stream_value stream;
  for (std::uint64_t i = 1; i <= 250; ++i)
    stream.add(1, {i, 0}, texts{"a", "b"});
  CHECK(stream.blocks() == 3);
  CHECK(stream.in_whole_blocks(99) == 0);
  CHECK(stream.in_whole_blocks(249) == 200);
  CHECK(stream.in_whole_blocks(250) == 250);
  CHECK(stream.in_whole_blocks_before({100, 0}) == 0);
  CHECK(stream.in_whole_blocks_before({101, 0}) == 100);
  stream.add(1, {300, 0}, texts{"a", std::string(5000, 'x')});
  CHECK(stream.blocks() == 4);
}

TEST_CASE("XINFO counts the nodes of the tree that Redis would have") {
  const auto nodes_of = [](const std::vector<std::string_view>& ids) {
    databases all;
    all.begin_entry(1, 1);
    std::string out;
    const std::string value(5000, 'x'); // A block for each entry.
    troupe::commands::execute(all, {}, std::vector<std::string_view>{"XGROUP", "CREATE", "s", "g", "0", "MKSTREAM"},
                              true, out);
    for (const auto id : ids)
      troupe::commands::execute(all, {}, std::vector<std::string_view>{"XADD", "s", id, "f", value}, true, out);
    out.clear();
    troupe::commands::execute(all, {}, std::vector<std::string_view>{"XINFO", "STREAM", "s"}, false, out);
    const std::string name = "radix-tree-nodes\r\n:";
    return std::stoi(out.substr(out.find(name) + name.size()));
  };
  // As redis-server 7.0 tells them.
  CHECK(nodes_of({}) == 1);
  CHECK(nodes_of({"1"}) == 2);
  CHECK(nodes_of({"1", "2"}) == 6);
  CHECK(nodes_of({"1", "2", "300"}) == 9);
  CHECK(nodes_of({"1", "2", "300", "70000", "1099511627776"}) == 16);
  CHECK(nodes_of({"1797987111257", "1797987111258", "1797987171258"}) == 9);
}

TEST_CASE("small entries take little more than their bytes, and deliveries less than in Redis") {
  stream_value stream;
  constexpr std::uint64_t count = 100'000;
  for (std::uint64_t i = 0; i < count; ++i)
    stream.add(1, {1'700'000'000'000 + i / 3, i % 3}, texts{"t", "21.5 C"});
  CHECK(memory_of(stream) < count * 24);
  const auto before = memory_of(stream);
  stream_value::group group;
  group.name = "group";
  stream.put_group(1, group);
  stream_value::consumer consumer;
  consumer.name = "consumer";
  stream.put_consumer(1, group.number, consumer);
  stream.walk(0, [&](const stream_value::entry& each) {
    stream.put_delivery(1, group.number, {each.id, consumer.number, 1'700'000'000'000, 1});
    return true;
  });
  CHECK(memory_of(stream) - before < count * 60);
}

TEST_CASE("what is no stream is not taken for one") {
  stream_value stream;
  stream.add(1, {1, 1}, texts{"a", "b"});
  auto rows = stream.rows();
  CHECK_THROWS_AS(static_cast<void>(stream_value::from_rows("", rows, 1)), std::runtime_error);
  rows.front().push_back(1, "short");
  CHECK_THROWS_AS(static_cast<void>(stream_value::from_rows(stream.about(), rows, 1)), std::runtime_error);
  rows.pop_back();
  CHECK_THROWS_AS(static_cast<void>(stream_value::from_rows(stream.about(), rows, 1)), std::runtime_error);
}

TEST_CASE("a snapshot brings streams back as they were, empty ones and what groups hold included") {
  const auto told = [](store& machine, std::vector<std::string_view> words) {
    std::string content;
    append_opcode(content, opcode::call);
    troupe::commands::append_call(content, {}, words);
    return troupe::testing::apply_one(machine, content);
  };
  store original;
  for (const auto* id : {"1-1", "2-1", "3-1", "4-*"})
    told(original, {"XADD", "s", id, "field", "value"});
  told(original, {"XGROUP", "CREATE", "s", "group", "0"});
  told(original, {"XREADGROUP", "GROUP", "group", "me", "COUNT", "3", "STREAMS", "s", ">"});
  told(original, {"XACK", "s", "group", "1-1"});
  told(original, {"XDEL", "s", "2-1"});
  told(original, {"XGROUP", "CREATE", "empty", "group", "$", "MKSTREAM"});
  CHECK(told(original, {"COPY", "s", "t"}) == ":1\r\n");

  const auto written = troupe::testing::dump(original);
  store loaded;
  troupe::testing::chunk_list chunks{{written}};
  loaded.load(chunks);
  CHECK(troupe::testing::dump(loaded) == written);
  CHECK(loaded.state_hash() == original.state_hash());
  for (const auto* key : {"s", "t", "empty"})
    CHECK(told(loaded, {"XINFO", "STREAM", key, "FULL"}) == told(original, {"XINFO", "STREAM", key, "FULL"}));
  CHECK(told(loaded, {"XLEN", "t"}) == ":3\r\n");
  CHECK(told(loaded, {"EXISTS", "empty"}) == ":1\r\n");
}

TEST_CASE("ids and idle times go by the time of entries, and of who asks") {
  databases all;
  std::uint64_t index = 0;
  const auto told = [&](std::int64_t now, std::vector<std::string_view> words) {
    all.begin_entry(++index, now);
    std::string out;
    troupe::commands::execute(all, {}, words, true, out);
    return out;
  };
  CHECK(told(5000, {"XADD", "s", "*", "a", "1"}) == "$6\r\n5000-0\r\n");
  CHECK(told(5000, {"XADD", "s", "*", "a", "1"}) == "$6\r\n5000-1\r\n");
  CHECK(told(6000, {"XADD", "s", "*", "a", "1"}) == "$6\r\n6000-0\r\n");
  told(6000, {"XGROUP", "CREATE", "s", "g", "0"});
  told(7000, {"XREADGROUP", "GROUP", "g", "c", "COUNT", "1", "STREAMS", "s", ">"});
  CHECK(told(7500, {"XPENDING", "s", "g", "-", "+", "9"}) == "*1\r\n*4\r\n$6\r\n5000-0\r\n$1\r\nc\r\n:500\r\n:1\r\n");
  CHECK(told(7500, {"XPENDING", "s", "g", "IDLE", "501", "-", "+", "9"}) == "*0\r\n");
  CHECK(told(7500, {"XINFO", "CONSUMERS", "s", "g"})
        == "*1\r\n*6\r\n$4\r\nname\r\n$1\r\nc\r\n$7\r\npending\r\n:1\r\n$4\r\nidle\r\n:500\r\n");
  CHECK(told(8000, {"XCLAIM", "s", "g", "d", "1001", "5000-0"}) == "*0\r\n");
  CHECK(told(8000, {"XCLAIM", "s", "g", "d", "1000", "5000-0", "IDLE", "300", "JUSTID"}) == "*1\r\n$6\r\n5000-0\r\n");
  CHECK(told(8100, {"XAUTOCLAIM", "s", "g", "e", "401", "0"}) == "*3\r\n$3\r\n0-0\r\n*0\r\n*0\r\n");
  CHECK(told(8100, {"XPENDING", "s", "g", "-", "+", "9", "d"})
        == "*1\r\n*4\r\n$6\r\n5000-0\r\n$1\r\nd\r\n:400\r\n:1\r\n");

  const std::vector<std::string_view> question{"XPENDING", "s", "g", "-", "+", "9"};
  troupe::commands::call_header header;
  header.asked_at = 9100;
  std::string out;
  troupe::commands::execute(all, header, question, false, out);
  CHECK(out == "*1\r\n*4\r\n$6\r\n5000-0\r\n$1\r\nd\r\n:1400\r\n:1\r\n");
}

TEST_CASE("numbers of entries that a client has set to the greatest go on as in Redis") {
  databases all;
  std::uint64_t index = 0;
  const auto run = [&](const texts& words) {
    all.begin_entry(++index, 1000);
    std::string out;
    troupe::commands::execute(all, {}, words, true, out);
    return out;
  };
  run({"xadd", "s", "1-1", "a", "b"});
  run({"xadd", "s", "2-1", "a", "b"});
  run({"xgroup", "create", "s", "g", "0", "entriesread", "9223372036854775807"});
  run({"xreadgroup", "group", "g", "c", "count", "1", "streams", "s", ">"});
  CHECK(run({"xinfo", "groups", "s"})
            .ends_with("$12\r\nentries-read\r\n:-9223372036854775808\r\n$3\r\nlag\r\n:-9223372036854775806\r\n"));
  run({"xgroup", "destroy", "s", "g"});
  run({"xgroup", "create", "s", "g", "1-1", "entriesread", "1"});
  run({"xsetid", "s", "2-1", "entriesadded", "9223372036854775807"});
  run({"xadd", "s", "3-1", "a", "b"});
  CHECK(run({"xinfo", "groups", "s"}).ends_with(":1\r\n$3\r\nlag\r\n:9223372036854775807\r\n"));
}
