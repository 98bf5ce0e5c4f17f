#include "tests/server/redis/values.hpp"

#include "tests/server/redis/replies.hpp"

#include <array>
#include <map>
#include <span>
#include <stdexcept>
#include <vector>

namespace troupe::testing {

namespace {

using pool = std::span<const std::string_view>;

std::string any_of(pool texts, dice& random) {
  return std::string{texts[random.below(texts.size())]};
}

std::string any_of(const std::vector<std::string>& texts, dice& random) {
  return texts[random.below(texts.size())];
}

std::string number(dice& random, std::int64_t least, std::int64_t most) {
  return std::to_string(least + static_cast<std::int64_t>(random.below(static_cast<std::size_t>(most - least + 1))));
}

/// Keys that commands of one type mostly use; now and then one of another type.
std::string key_of(char type, dice& random) {
  static constexpr std::string_view types = "slazhxpg";
  const char first = type == '?' || random.below(16) == 0 ? types[random.below(types.size())] : type;
  return std::string{first} + static_cast<char>('1' + static_cast<char>(random.below(3)));
}

std::string integer(dice& random) {
  static const auto edges = words_of(
      "9223372036854775807 9223372036854775806 -9223372036854775808 -9223372036854775807 4294967296 2147483647 "
      "2147483648 -2147483648 65536 32767 32768 -32769 127 128 -129 4095 4096 8191 "
      "8388607 8388608 -8388609");
  return random.below(3) == 0 ? any_of(edges, random) : number(random, -12, 40);
}

std::string real(dice& random) {
  static const auto edges =
      words_of("1.5 -2.25 0.1 3.0 1e3 1e-3 1e308 -1e308 1.7976931348623157e308 2.2250738585072014e-308 1e17 1e21 "
               "123456789012345678 9007199254740993 0.30000000000000004 3.141592653589793 +4 inf "
               "-inf +inf 1e-7 0x10 1000000 99999999999999999999 ' 1' '1 ' .5 5. -.5e1 1e 1e-400 "
               "infinity nan(1) 0x1p3 -0x.8 1e+2 00012 0.1000000000000000055511151231257827 "
               "17976931348623157e292");
  return random.below(2) == 0 ? any_of(edges, random) : number(random, -12, 40);
}

std::string bytes(dice& random, std::size_t size) {
  std::string all;
  const bool is_text = random.below(4) != 0;
  while (all.size() < size)
    all += static_cast<char>(is_text ? 'a' + static_cast<char>(random.below(3)) : static_cast<char>(random.below(256)));
  return all;
}

std::string text(dice& random) {
  static constexpr std::size_t sizes[] = {0, 1, 2, 3, 5, 8, 11, 20, 21, 43, 44, 45, 62, 63, 64, 65, 100};
  switch (random.below(4)) {
  case 0: return integer(random);
  case 1: return real(random);
  default: return bytes(random, sizes[random.below(std::size(sizes))]);
  }
}

/// Few, so that commands meet them again; some too long for small encodings.
std::string member(dice& random) {
  static constexpr std::string_view known[] = {
      "a", "b", "c", "ab", "abc", "B", "", "1.5", "-1", "007", "9223372036854775807"};
  const auto kind = random.below(40);
  if (kind == 0)
    return text(random);
  return kind < 20 ? any_of(known, random) : number(random, 0, kind < 36 ? 20 : 700);
}

std::string whole(dice& random) {
  return random.below(30) == 0 ? integer(random) : number(random, 0, random.below(3) == 0 ? 700 : 12);
}

std::string anything(dice& random) {
  static const auto odd =
      words_of("'' 0 -1 1 2 -0 00 01 ' 1' '1 ' +1 1.0 abc nan inf -inf 9223372036854775807 9223372036854775808 "
               "-9223372036854775808 -9223372036854775809 18446744073709551615 1e400 * - + ( (1 [a "
               "5-1 LIMIT COUNT GET NX XX GT LT CH WITHSCORES STORE MATCH BY ASC 0-0");
  return random.below(4) == 0 ? text(random) : any_of(odd, random);
}

std::string index(dice& random) {
  return random.below(30) == 0 ? integer(random) : number(random, -5, random.below(4) == 0 ? 205 : 6);
}

std::string score_bound(dice& random) {
  return (random.below(3) == 0 ? "(" : "")
      + (random.below(4) == 0 ? any_of(std::array<std::string_view, 4>{"-inf", "+inf", "inf", "1e3"}, random)
                              : real(random));
}

std::string member_bound(dice& random) {
  static constexpr std::string_view ends[] = {"-", "+", "(", "["};
  return random.below(3) == 0 ? any_of(ends, random) : (random.below(2) == 0 ? "(" : "[") + member(random);
}

std::string stream_id(dice& random) {
  static constexpr std::string_view edges[] = {"0-0",
                                               "0",
                                               "0-1",
                                               "18446744073709551615-18446744073709551615",
                                               "18446744073709551615",
                                               "9223372036854775807-5",
                                               "-",
                                               "+",
                                               "5-*",
                                               "1-"};
  if (random.below(24) == 0)
    return any_of(edges, random);
  return number(random, 0, 40) + (random.below(4) == 0 ? "" : "-" + number(random, 0, 4));
}

std::string range_id(dice& random) {
  if (random.below(2) == 0)
    return random.below(2) == 0 ? "-" : "+";
  return (random.below(5) == 0 ? "(" : "") + stream_id(random);
}

/// Long after the test, or before it: what passes meanwhile would be told by chance.
std::string seconds(dice& random) {
  return random.below(10) == 0 ? any_of(std::array<std::string_view, 6>{"0", "-1", "-100", "9223372036854775807",
                                                                        "9223372036854775", "-9223372036854775808"},
                                        random)
                               : number(random, 1000, 100'000'000);
}

std::string time_at(dice& random) {
  return random.below(6) == 0
      ? any_of(std::array<std::string_view, 5>{"1", "0", "-1", "1000000000", "9223372036854775"}, random)
      : "99999999" + number(random, 10, 99);
}

std::string type_name(dice& random) {
  static constexpr std::string_view all[] = {"string", "list", "set", "zset", "hash", "stream", "ZSET"};
  return any_of(all, random);
}

std::string pattern(dice& random) {
  static constexpr std::string_view known[] = {"*",  "?",   "a*", "*b", "[a-c]", "[^a]*", "\\*", "[",  "s?",
                                               "?1", "*1*", "[a", "",   "**",    "[z-a]", "a[b", "\\", "[\\a]"};
  return any_of(known, random);
}

/// Of SORT: keys are named like s1 and h1, items 1 to 3 stand for them.
std::string lookup(dice& random) {
  static constexpr std::string_view known[] = {"s*", "h*->a", "h*->b", "s*x",   "nothing", "#",
                                               "*",  "h*->",  "l*",    "z*->a", "*->1"};
  return any_of(known, random);
}

std::string bit_type(dice& random) {
  return random.below(20) == 0 ? any_of(std::array<std::string_view, 5>{"u64", "i65", "i0", "u", "x8"}, random)
                               : (random.below(2) == 0 ? "i" + number(random, 1, 64) : "u" + number(random, 1, 63));
}

std::string bit_place(dice& random) {
  return (random.below(4) == 0 ? "#" : "") + number(random, 0, random.below(3) == 0 ? 900 : 70);
}

std::string degrees(dice& random, std::int64_t most) {
  return number(random, -most, most) + "." + number(random, 0, 99999);
}

std::string place_name(dice& random) {
  return random.below(20) == 0 ? member(random) : "p" + number(random, 0, random.below(4) == 0 ? 150 : 9);
}

template <char type>
std::string key(dice& random) {
  return key_of(type, random);
}

std::string few(dice& random) {
  return random.below(20) == 0 ? integer(random) : number(random, 0, random.below(4) == 0 ? 210 : 5);
}

std::string script(dice& random) {
  static constexpr std::string_view known[] = {"return 1", "return redis.call('type', KEYS[1])",
                                               "redis.call('del', KEYS[1]) return math.random(1000)"};
  return any_of(known, random);
}

/// Each library has one function of its own name.
std::string library_code(dice& random) {
  const auto name = "lib" + number(random, 1, 2);
  return "#!lua name=" + name + "\nredis.register_function('" + name
      + "', function(keys) return redis.call('persist', keys[1]) end)";
}

using kind = std::string (*)(dice&);
const std::map<std::string_view, kind>& kinds() {
  static const std::map<std::string_view, kind> all{
      {"key", key<'?'>},
      {"string", key<'s'>},
      {"list", key<'l'>},
      {"set", key<'a'>},
      {"zset", key<'z'>},
      {"equal", key<'e'>},
      {"hash", key<'h'>},
      {"stream", key<'x'>},
      {"hll", key<'p'>},
      {"geo", key<'g'>},
      {"text", text},
      {"member", member},
      {"field", [](dice& random) { return "f" + number(random, 1, 5); }},
      {"whole", whole},
      {"wide", [](dice& random) { return number(random, 0, random.below(3) == 0 ? 9'999 : 999'999'999); }},
      {"integer", integer},
      {"real", real},
      {"anything", anything},
      {"index", index},
      {"few", few},
      {"positive", [](dice& random) { return number(random, 1, random.below(4) == 0 ? 210 : 6); }},
      {"score", [](dice& random) { return random.below(3) == 0 ? real(random) : number(random, 0, 9); }},
      {"score-bound", score_bound},
      {"member-bound", member_bound},
      {"id", stream_id},
      {"range-id", range_id},
      {"new-id", [](dice& random) { return random.below(8) == 0 ? stream_id(random) : std::string{">"}; }},
      {"group", [](dice& random) { return "g" + number(random, 1, 2); }},
      {"consumer", [](dice& random) { return "c" + number(random, 1, 3); }},
      {"idle", [](dice& random) { return std::string{random.below(4) == 0 ? "9999999999" : "0"}; }},
      {"seconds", seconds},
      {"at", time_at},
      {"at-ms", [](dice& random) { return time_at(random) + "000"; }},
      {"database", [](dice& random) { return number(random, 0, random.below(20) == 0 ? 16 : 2); }},
      {"pattern", pattern},
      {"type", type_name},
      {"lookup", lookup},
      {"bit", [](dice& random) { return std::string{random.below(2) == 0 ? "0" : "1"}; }},
      {"bit-type", bit_type},
      {"bit-place", bit_place},
      {"longitude",
       [](dice& random) {
         return random.below(3) == 0 ? degrees(random, 179) : number(random, 10, 15) + "." + number(random, 0, 99999);
       }},
      {"latitude",
       [](dice& random) {
         return random.below(3) == 0 ? degrees(random, 84) : number(random, 36, 39) + "." + number(random, 0, 99999);
       }},
      {"place", place_name},
      {"length", [](dice& random) { return random.below(8) == 0 ? real(random) : number(random, 0, 9000); }},
      {"script", script},
      {"digest", [](dice&) { return std::string{"e0e1f9fabfc9d4800c877a703b823ac0578ff8db"}; }}, // Of `return 1`.
      {"library", [](dice& random) { return "lib" + number(random, 1, 2); }},
      {"code", library_code},
      {"dump", [](dice& random) { return "DUMP:" + key_of('?', random); }},
  };
  return all;
}

} // namespace

std::string value_of(std::string_view word, dice& random) {
  const auto found = kinds().find(word);
  if (found == kinds().end())
    throw std::runtime_error{"no values for the word " + std::string{word}};
  return found->second(random);
}

} // namespace troupe::testing
