// `bit`: operations on 32 bits, with the results of Lua BitOp.
#include "app/scripts/lua/context.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <bit>
#include <cstdlib>
#include <functional>

namespace troupe::scripts {

namespace {

/// The sum is rounded to a whole number, and has that in its lowest bits.
std::uint32_t bits_at(lua_State* lua, int index) {
  return static_cast<std::uint32_t>(std::bit_cast<std::uint64_t>(luaL_checknumber(lua, index) + 0x1.8p52));
}

int return_bits(lua_State* lua, std::uint32_t bits) {
  lua_pushnumber(lua, static_cast<std::int32_t>(bits));
  return 1;
}

template <class Operation>
int combine_bits(lua_State* lua) {
  auto bits = bits_at(lua, 1);
  for (auto index = lua_gettop(lua); index > 1; --index)
    bits = Operation{}(bits, bits_at(lua, index));
  return return_bits(lua, bits);
}

enum class bit_shift : std::uint8_t { left, right, right_with_sign, around_left, around_right };

template <bit_shift kind>
int shift_bits(lua_State* lua) {
  const auto bits = bits_at(lua, 1);
  const auto places = static_cast<int>(bits_at(lua, 2) & 31);
  switch (kind) {
  case bit_shift::left: return return_bits(lua, bits << places);
  case bit_shift::right: return return_bits(lua, bits >> places);
  case bit_shift::around_left: return return_bits(lua, std::rotl(bits, places));
  case bit_shift::around_right: return return_bits(lua, std::rotr(bits, places));
  default: return return_bits(lua, static_cast<std::uint32_t>(static_cast<std::int32_t>(bits) >> places));
  }
}

int bits_as_hex(lua_State* lua) {
  const auto bits = bits_at(lua, 1);
  const auto width = lua_isnone(lua, 2) ? 8 : std::clamp(static_cast<std::int32_t>(bits_at(lua, 2)), -8, 8);
  const auto all = width < 0 ? fmt::format("{:08X}", bits) : fmt::format("{:08x}", bits);
  push_text(lua, std::string_view{all}.substr(static_cast<std::size_t>(8 - std::abs(width))));
  return 1;
}

} // namespace

void push_bit(lua_State* lua) {
  static constexpr luaL_Reg functions[] = {
      {"tobit", [](lua_State* state) { return return_bits(state, bits_at(state, 1)); }},
      {"bnot", [](lua_State* state) { return return_bits(state, ~bits_at(state, 1)); }},
      {"band", combine_bits<std::bit_and<>>},
      {"bor", combine_bits<std::bit_or<>>},
      {"bxor", combine_bits<std::bit_xor<>>},
      {"lshift", shift_bits<bit_shift::left>},
      {"rshift", shift_bits<bit_shift::right>},
      {"arshift", shift_bits<bit_shift::right_with_sign>},
      {"rol", shift_bits<bit_shift::around_left>},
      {"ror", shift_bits<bit_shift::around_right>},
      {"bswap", [](lua_State* state) { return return_bits(state, std::byteswap(bits_at(state, 1))); }},
      {"tohex", bits_as_hex}};
  push_functions(lua, functions);
}

} // namespace troupe::scripts
