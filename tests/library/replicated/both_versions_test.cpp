// What replicas store is equal on both versions of CAF. Each version compares it with the same constants.
#include "tests/library/embedding/trio.hpp"
#include "tests/support/caf_versions.hpp"
#include "troupe/replicated.hpp"

#include <unordered_map>

#ifdef TROUPE_CAF_1
#include <caf/telemetry/metric_registry.hpp> // With a comment, script/tidy leaves an include in its place.
#endif

namespace troupe::library::both_versions_test {
enum class bank_error : std::uint8_t { overdrawn = 7 };
enum class unlisted_error : std::uint8_t { lost = 3 };
struct forgotten {};
} // namespace troupe::library::both_versions_test

#ifdef TROUPE_CAF_1
namespace troupe::library::both_versions_test {
bool inspect(auto& f, bank_error& x) {
  return f.apply(reinterpret_cast<std::uint8_t&>(x));
}
bool inspect(auto& f, unlisted_error& x) {
  return f.apply(reinterpret_cast<std::uint8_t&>(x));
}
} // namespace troupe::library::both_versions_test
CAF_BEGIN_TYPE_ID_BLOCK(both_versions, first_custom_type_id + 50)
CAF_ADD_TYPE_ID(both_versions, (troupe::library::both_versions_test::bank_error))
CAF_ADD_TYPE_ID(both_versions, (troupe::library::both_versions_test::unlisted_error))
CAF_END_TYPE_ID_BLOCK(both_versions)
CAF_BEGIN_TYPE_ID_BLOCK(never_registered, first_custom_type_id + 60)
CAF_ADD_TYPE_ID(never_registered, (troupe::library::both_versions_test::forgotten))
CAF_END_TYPE_ID_BLOCK(never_registered)
CAF_ERROR_CODE_ENUM(troupe::library::both_versions_test::bank_error)
CAF_ERROR_CODE_ENUM(troupe::library::both_versions_test::unlisted_error)
#endif

namespace troupe::library::both_versions_test {

using namespace std::string_literals;
using typed_parts::layout_inspector;
using typed_parts::load_value;

std::string bytes_of(const auto& value) {
  std::string bytes;
  typed_parts::save_value(value, bytes);
  return bytes;
}

enum class form { call, object, compat };

/// CAF 1.1 needs such an `inspect` to send an enum. It must not change what is stored.
enum class tier : std::uint16_t { plain, gold };
bool inspect(auto& f, tier& x) {
  auto name = x == tier::gold ? "gold"s : "plain"s;
  return f.apply(name);
}

template <form Form>
struct entry {
  friend auto inspect(auto& f, entry& x) {
    if constexpr (Form == form::call)
      return f(x.amount, x.note, x.level);
    else if constexpr (Form == form::compat)
      return compat::fields(f, x, x.amount, x.note, x.level);
    else
      return f.object(x).pretty_name("entry").fields(f.field("amount", x.amount), f.field("note", x.note),
                                                     f.field("level", x.level));
  }
  bool operator==(const entry&) const = default;

  std::int32_t amount = 0;
  std::optional<std::string> note;
  tier level = tier::plain;
};

template <form Form>
struct book {
  using messages = tags<tag<"add", entry<Form>>, tag<"clear", caf::delete_atom>>;
  void handle(const entry<Form>& m) { entries[m.amount] = m, last = "added", at = caf::timestamp{caf::timespan{5}}; }
  void handle(caf::delete_atom) { entries.clear(); }

  friend auto inspect(auto& f, book& x) {
    const auto get = [&x]() -> const auto& {
      return x.last;
    };
    const auto set = [&x](auto value) { x.last = std::move(value); };
    if constexpr (Form == form::call)
      return f(x.entries, x.last, x.at);
    else if constexpr (Form == form::compat)
      return compat::fields(f, x, x.entries, x.last, x.at);
    else
      return f.object(x).fields(f.field("entries", x.entries), f.field("last", get, set),
                                f.field("at", x.at).fallback(caf::timestamp{}));
  }

  std::unordered_map<std::int32_t, entry<Form>> entries;
  std::variant<int, std::string> last;
  caf::timestamp at;
};

template <form Form>
void check_stored_form() {
  using machine = replicated_machine<book<Form>>;
  const auto content = machine::encode(entry<Form>{-2, "x", tier::gold});
  CHECK(content == "\3add\xfe\xff\xff\xff\1\1x\1\0"s);
  CHECK(machine::encode(caf::delete_atom_v) == "\5clear");

  machine one;
  command added{};
  added.content = content;
  answer_list answers;
  REQUIRE(one.apply({&added, 1}, answers) == 1);
  const auto bytes = "\1\xfe\xff\xff\xff\xfe\xff\xff\xff\1\1x\1\0\1\5added\5\0\0\0\0\0\0\0"s;
  CHECK(bytes_of(one.state()) == bytes);
  CHECK(one.state_hash() == (std::uint64_t{bytes.size()} << 32 | crc32c(bytes)));
  CHECK(bytes_of(load_value<book<Form>>(bytes)) == bytes);

  const std::vector<std::uint64_t> fields{crc32c("*((i4(i4?(*(i1))i2)))"), crc32c("|(i4*(i1))"),
                                          crc32c("1/1000000000(i8)")};
  CHECK((one.saved_layout(1) == fields));
  CHECK(one.message_layouts().at(0).checksum == crc32c("i4?(*(i1,),)i2"));
  CHECK(one.message_layouts().at(1).checksum == crc32c(""));
}

TEST_CASE("Each form of inspect gives the same bytes, layout and hash") {
  check_stored_form<form::call>();
  check_stored_form<form::object>();
  check_stored_form<form::compat>();
}

struct guarded {
  friend bool inspect(auto& f, guarded& x) {
    const auto note_load = [&x] {
      x.is_loaded = true;
      return x.low != 9;
    };
    return f.object(x).on_load(note_load).fields(f.field("low", x.low).invariant([](char low) { return low < 10; }),
                                                 f.field("added", x.added).fallback('\0'), f.field("kept", x.kept));
  }
  char low = 0;
  char added = 0;
  char kept = 'k';
  bool is_loaded = false;
};

TEST_CASE("An invariant or a load callback refuses bytes, and an appended field keeps its initial value") {
  const auto whole = load_value<guarded>("\1ab");
  CHECK((whole.added == 'a' && whole.kept == 'b' && whole.is_loaded));
  const auto older = load_value<guarded>("\1", true);
  CHECK((older.added == 0 && older.kept == 'k' && older.is_loaded));
  CHECK_THROWS_WITH(static_cast<void>(load_value<guarded>("\1")), "bytes are missing");
  for (const auto* refused : {"\12ab", "\11ab"})
    CHECK_THROWS_WITH(static_cast<void>(load_value<guarded>(refused)), doctest::Contains{"inspect has failed"});
}

struct bank {
  using messages = tags<tag<"get", caf::get_atom>>;
  using errors = tags<tag<"bank", bank_error>>;
  [[nodiscard]] static caf::expected<int> handle(caf::get_atom) { return reply(); }
  static caf::error& reply() {
    static caf::error next;
    return next;
  }
};

/// Checks the answer of a handler that returns `error`, and returns the error that its client receives.
caf::error check_answer(const caf::error& error, std::uint8_t code, std::uint64_t category, const std::string& words) {
  using machine = replicated_machine<bank>;
  bank::reply() = error;
  answer_list answers;
  machine{}.query(machine::encode(caf::get_atom_v), answers);
  bank::reply() = {};
  CHECK(answers.bytes == '\1' + bytes_of(std::tuple{code, category, words}));
  return machine::decode_reply<caf::get_atom>(answers.bytes).error();
}

constexpr std::uint64_t of_system = 0xf'e3e'e39'ab2;
constexpr std::uint64_t of_exit = 0xf'abd'bb9;
constexpr std::uint64_t of_bank = 0xf'9e6'cf0;

TEST_CASE("A handler's error is stored alike, and comes back with its code") {
  const auto check_same = [](const caf::error& error, std::uint8_t code, std::uint64_t category, const char* words) {
    const auto back = check_answer(error, code, category, words);
    CHECK((back == error));
    CHECK(to_string(back) == to_string(error));
  };
  check_same(caf::make_error(caf::sec::invalid_argument, "why"s), 20, of_system, "why");
  check_same(caf::make_error(caf::sec::connection_timeout), 53, of_system, "");
  check_same(caf::make_error(caf::exit_reason::user_shutdown), 4, of_exit, "");
  check_same(compat::make_error(2, "Held_9", "Ada"), 2, 0xf'4aa'c69'94a, "Ada");
  CHECK(check_answer(caf::make_error(caf::sec::runtime_error, "a\"\\\n\t\rb"s, -1, 1.5, true, std::uint8_t{65}), 28,
                     of_system, "(\"a\\\"\\\\\\n\\t\rb\", -1, 1.500000, true, 65)")
        == caf::sec::runtime_error);
}

TEST_CASE("An error of a program's own category keeps it, and a refusal is told from it") {
  const auto held = compat::make_error(2, "held", "Ada");
  CHECK(compat::category_of(held) == "held");
  CHECK(held.context().get_as<std::string>(0) == "Ada");
  CHECK_FALSE(refusal_in(held).has_value());
  CHECK(refusal_in(typed_parts::error_of(refusal::busy)) == refusal::busy);
  CHECK(compat::category_of({}).empty());
#ifdef TROUPE_CAF_1
  caf::init_global_meta_objects<caf::id_block::both_versions>();
  CHECK(check_answer(caf::make_error(bank_error::overdrawn, "by 5"), 7, of_bank, "by 5") == bank_error::overdrawn);
  const auto lost = seam::parts_of(caf::make_error(unlisted_error::lost));
  CHECK(lost.words.c_str() == doctest::Contains{"unlisted_error in the state's `errors`"});
#else
  CHECK(check_answer({7, caf::atom("bank"), caf::make_message("by 5")}, 7, of_bank, "by 5").code() == 7);
  CHECK(refusal_category == caf::atom("troupe"));
#endif
}

TEST_CASE("An error has the same words on both versions, and an unknown category aborts nothing") {
  caf::actor_system_config config;
  const caf::actor_system system{compat::set_policy(config, "sharing")};
  CHECK(compat::render(system, caf::exit_reason::kill) == "exit_reason(kill)");
  CHECK(compat::render(system, caf::make_error(caf::sec::runtime_error, "a"s, "\"b\" c"s, 1))
        == R"(system_error(runtime_error, ("a", "b" c, 1)))");
#ifdef TROUPE_CAF_1
  caf::error of_stranger; // It is present, and has the code 3, the type id 777, and no context.
  REQUIRE(compat::from_bytes("\1\3\3\11\0"s, of_stranger));
  CHECK(compat::render(system, of_stranger) == "error(3, 'type id 777')");
  CHECK(may_have_run(of_stranger));
#endif
}

TEST_CASE("CAF's own bytes of numbers, strings and maps are equal on both versions") {
  std::map<std::string, std::uint16_t> counts{{"a", 258}};
  auto one = std::pair{std::int64_t{-2}, "x"s};
  const auto bytes = compat::to_bytes(counts, one);
  CHECK(bytes == "\1\1a\1\2\xff\xff\xff\xff\xff\xff\xff\xfe\1x"s);
  CHECK(compat::from_bytes(bytes, counts, one));
  CHECK_FALSE(compat::from_bytes(bytes + 'x', counts, one));
  CHECK_FALSE(compat::from_bytes(bytes.substr(0, 7), counts, one));
}

TEST_CASE("An infinity is encoded by CAF 1.1, and refused with CAF 0.17, which would never return") {
  std::vector numbers{1.5, -std::numeric_limits<double>::infinity()};
  auto small = std::numeric_limits<float>::infinity();
  if (is_caf_1) {
    CHECK(compat::to_bytes(numbers, small).size() == 21);
  } else {
    CHECK_THROWS_WITH(static_cast<void>(compat::to_bytes(numbers)), doctest::Contains{"infinity"});
    CHECK_THROWS_WITH(static_cast<void>(compat::to_bytes(small)), doctest::Contains{"infinity"});
  }
  CHECK(compat::to_bytes(numbers.front()) == "\x3f\xf8\0\0\0\0\0\0"s);
}

struct wrapper {
  friend bool inspect(auto& f, wrapper& x) { return f.value(x.number); }
  std::int16_t number = 0;
};

TEST_CASE("An inspect may pass a lone value") {
  CHECK(load_value<wrapper>(bytes_of(wrapper{5})).number == 5);
  CHECK(layout_inspector::of_message<wrapper>() == layout_inspector::of_message<std::int16_t>());
}

template <class Field, class Message = int, class Reply = int>
struct holder {
  using messages = tags<tag<"set", Message>>;
  Reply handle(const Message&) { return {}; }
  friend auto inspect(auto& f, holder& x) { return f(x.field); }
  Field field{};
};

TEST_CASE("With CAF 1.1, a replicated actor that stores an enum of CAF's own does not start") {
  const auto check = []<class State>(const State&) {
    if (is_caf_1)
      CHECK_THROWS_WITH_AS(replicated_machine<State>{}, doctest::Contains{"cannot store caf::exit_reason"},
                           std::invalid_argument);
    else
      CHECK_NOTHROW(replicated_machine<State>{});
  };
  check(holder<std::map<int, std::optional<caf::exit_reason>>>{});
  check(holder<int, caf::exit_reason>{});
  check(holder<int, int, std::vector<caf::exit_reason>>{});
  CHECK_NOTHROW(replicated_machine<holder<caf::timestamp, caf::put_atom>>{});
}

#ifdef TROUPE_CAF_1
TEST_CASE("A replicated actor whose message is not registered does not start") {
  caf::actor_system_config config;
  caf::actor_system system{compat::set_policy(config, "sharing")};
  CHECK_THROWS_WITH((replicated<holder<int, forgotten>>{system, {}}), doctest::Contains{"forgotten is not registered"});
}

TEST_CASE("CAF's gauge of waiting messages falls again for Troupe's actors, which have names of their own") {
  const embedding::scratch_directory disk;
  embedding::quiet_config config;
  caf::put(config.content, "caf.metrics-filters.actors.includes", std::vector{"troupe.*"s});
  caf::actor_system system{config};
  const auto waiting_at = [&](const char* name) {
    return system.actor_metric_families().mailbox_size->get_or_add({{"name", name}})->value();
  };
  replicated<holder<int>> replica{system, embedding::config_of(0, embedding::free_addresses(1), disk)};
  CHECK(std::string_view{caf::actor_cast<caf::local_actor*>(replica.actor())->name()} == "troupe.port");
  CHECK(caf::actor_cast<caf::local_actor*>(replica.actor())->has_metrics_enabled());
  for (int i = 0; i < 50; ++i)
    REQUIRE(caf::make_function_view(replica.actor())(i) == 0);
  for (const auto* name : {"troupe.port", "troupe.peer", "troupe.persister", "troupe.applier", "troupe.actor"})
    CHECK(embedding::eventually([&] { return waiting_at(name) == 0; }));
  replica.stop();
  CHECK(embedding::eventually([&] { return waiting_at("troupe.peer") == 0; }));
}

struct batch_trait {
  using signatures = caf::type_list<caf::result<void>(installed_snapshot), caf::result<void>(applied_commands)>;
};
struct plain_trait {
  using signatures = caf::type_list<caf::result<void>(installed_snapshot), caf::result<void>(applied_command)>;
};
static_assert(takes_batches<caf::typed_actor<batch_trait>> && !takes_batches<caf::typed_actor<plain_trait>>);
#else
TEST_CASE("A state that drops a type which only CAF 0.17 has changes its layout, so its start is refused") {
  CHECK((layout_inspector::of<holder<caf::optional<int>>>() != layout_inspector::of<holder<std::optional<int>>>()));
  CHECK((layout_inspector::of<holder<caf::variant<int, char>>>()
         != layout_inspector::of<holder<std::variant<int, char>>>()));
  CHECK((layout_inspector::of<holder<caf::atom_value>>() != layout_inspector::of<holder<std::string>>()));
  CHECK((layout_inspector::of<holder<caf::atom_value>>() == layout_inspector::of<holder<std::uint64_t>>()));
}
#endif

} // namespace troupe::library::both_versions_test
