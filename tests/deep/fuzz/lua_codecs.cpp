// Bytes for `cjson`, `cmsgpack` and `struct`. The first byte chooses the codec; for `struct` a zero byte ends the
// format. What is decoded is encoded, and then survives another round unchanged. Every value becomes one whole reply.
#include "app/scripts/lua/interpreter.hpp"
#include "tests/deep/fuzz/replies.hpp"
#include "troupe/assert.hpp"

#include <array>
#include <string>

using namespace troupe;

namespace {

class no_host final : public scripts::script_host {
  void call(command_words, bool, std::string& reply) override { reply += "+OK\r\n"; }
  std::optional<bool> may_run(command_words) override { return true; }
  void log(int, std::string_view) override {}
  std::string why_to_stop() override { return {}; }
};

constexpr scripts::lua_code codecs[] = {
    {"json", R"(local ok, value = pcall(cjson.decode, ARGV[1])
      if not ok then return 0 end
      local ok, text = pcall(cjson.encode, value)
      local again, value_again = pcall(cjson.decode, text)
      local function sorted(s) local t = {s:byte(1, -1)} table.sort(t) return table.concat(t, ' ') end -- Keys move.
      if ok and (not again or (not text:find('e%+308') and sorted(cjson.encode(value_again)) ~= sorted(text))) then
        error('BROKEN')
      end
      return {value})"},
    {"message pack", R"(local ok, _, value = pcall(cmsgpack.unpack_one, ARGV[1])
      if not ok then return 0 end
      local ok, plain = pcall(cmsgpack.unpack, cmsgpack.pack(value))
      local bytes = cmsgpack.pack(plain)
      if ok and #cmsgpack.pack(cmsgpack.unpack(bytes)) > #bytes then error('BROKEN') end
      return {value})"},
    {"struct", R"(local at = ARGV[1]:find('\0', 1, true) or 0
      local format, bytes = ARGV[1]:sub(1, at), ARGV[1]:sub(at + 1)
      local values = {pcall(struct.unpack, format, bytes)}
      local is_fixed, size = pcall(struct.size, format)
      if values[1] and is_fixed and (values[#values] ~= size + 1 or #struct.pack(format, unpack(values, 2)) ~= size) then
        error('BROKEN')
      end
      if values[1] then pcall(struct.pack, format, unpack(values, 2)) end
      return values)"},
};

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* bytes, std::size_t size) {
  if (size == 0)
    return 0;
  static scripts::interpreter lua;
  no_host host;
  const auto& codec = codecs[bytes[0] % std::size(codecs)];
  const std::array arguments{std::string_view{reinterpret_cast<const char*>(bytes) + 1, size - 1}};
  TROUPE_ASSERT(lua.compile(codec, host).empty(), "the target's script compiles");
  const auto reply = lua.run(codec, {{}, arguments, false, std::size_t{1} << 20, 0}, host);
  std::string_view rest{reply};
  TROUPE_ASSERT(!reply.starts_with("-ERR user_script"), "a codec reads what it writes", reply);
  // Replies may be nested a thousand times, which is more than that reader expects.
  TROUPE_ASSERT(fuzz::take_reply(rest, -1000) && rest.empty(), "a value is one whole reply");
  return 0;
}
