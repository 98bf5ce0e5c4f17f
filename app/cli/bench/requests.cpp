#include "app/cli/bench/requests.hpp"

namespace troupe::bench {

namespace {

constexpr std::size_t digits = 12;
constexpr std::string_view line_end = "\r\n";

/// Letters and digits: they can be read in a terminal, and do not compress well.
std::string text_of(std::uint64_t size, dice& chance) {
  constexpr std::string_view letters = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
  std::string text(size, '\0');
  std::uint64_t rolled = 0;
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (i % 10 == 0) // Six bits a letter.
      rolled = chance.roll();
    text[i] = letters[rolled & 63];
    rolled >>= 6;
  }
  return text;
}

std::string key_argument() {
  return "$" + std::to_string(key_prefix.size() + digits) + "\r\n" + std::string{key_prefix} + std::string(digits, '0')
      + "\r\n";
}

/// Puts in `words` with the number of a key, which ends so many bytes before them.
void append_with_key(std::string& to, const std::string& words, std::size_t after_key, std::uint64_t key) {
  to += words;
  for (auto at = to.size() - after_key; key > 0; key /= 10)
    to[--at] = static_cast<char>('0' + key % 10);
}

} // namespace

requests::requests(const bench_settings& settings)
    : workload_{settings.workload}, keys_{settings.keys}, value_bytes_{settings.value_bytes}, dice_{settings.seed},
      get_{"*2\r\n$3\r\nGET\r\n" + key_argument()}, set_{"*3\r\n$3\r\nSET\r\n" + key_argument()} {
  const auto size = "$" + std::to_string(value_bytes_) + "\r\n";
  set_ += size;
  size_words_ = size.size();
  auto letters = dice_.fork();
  values_ = text_of(value_bytes_ + different_values, letters);
}

void requests::append_set_request(outgoing& to, std::uint64_t key, std::uint64_t value) {
  append_with_key(to.text(), set_, size_words_ + line_end.size(), key);
  to.add_value(std::string_view{values_}.substr(value, value_bytes_));
}

void requests::append_next_request(outgoing& to) {
  const auto key = dice_.below(keys_);
  const bool reads = workload_ == bench_workload::get || (workload_ == bench_workload::mixed && dice_.chance(50));
  if (reads)
    append_with_key(to.text(), get_, line_end.size(), key);
  else
    append_set_request(to, key, dice_.below(different_values));
}

} // namespace troupe::bench
