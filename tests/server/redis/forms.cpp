#include "tests/server/redis/forms.hpp"

#include <algorithm>
#include <cctype>
#include <fstream>
#include <numeric>
#include <stdexcept>
#include <string_view>
#include <utility>

namespace troupe::testing {

namespace {

using words = std::vector<std::string>;

/// A form as words; each bracket and `|` is one.
words parts_of(std::string_view line) {
  words all(1);
  for (const char each : line) {
    const bool is_mark = std::string_view{"[](){}<>|"}.find(each) != std::string_view::npos;
    if ((is_mark || each == ' ') && !all.back().empty())
      all.emplace_back();
    if (is_mark) {
      all.back() = each;
      all.emplace_back();
    } else if (each != ' ') {
      all.back() += each;
    }
  }
  if (all.back().empty())
    all.pop_back();
  return all;
}

/// Goes through a form once and writes the words of one command.
class writer {
public:
  writer(dice& random, const words& form, words& out) : random_{&random}, form_{&form}, out_{&out} {}

  void write_all() {
    while (at_ < form_->size())
      write_one(true);
  }

private:
  /// Writes what stands at `at_`, or passes it.
  void write_one(bool writes) {
    const auto& part = (*form_)[at_++];
    if (part == "[")
      write_one_of("]", writes && random_->below(2) == 0);
    else if (part == "(")
      write_one_of(")", writes);
    else if (part == "{")
      write_repeated(writes);
    else if (part == "<")
      write_in_any_order(writes);
    else if (writes)
      out_->push_back(std::any_of(part.begin(), part.end(), [](char c) { return c >= 'a' && c <= 'z'; })
                          ? value_of(part, *random_)
                          : part);
  }

  bool is_at(std::string_view mark) const {
    if (at_ >= form_->size())
      throw std::runtime_error{"a form lacks its " + std::string{mark} + ": " + form_->front()};
    return (*form_)[at_] == mark;
  }

  void write_one_of(std::string_view end, bool writes) {
    // Where each choice begins is known once all were passed.
    std::vector<std::size_t> choices{at_};
    while (!is_at(end))
      if (is_at("|"))
        choices.push_back(++at_);
      else
        write_one(false);
    const auto behind = at_ + 1;
    if (writes) {
      at_ = choices[random_->below(choices.size())];
      while (!is_at(end) && !is_at("|"))
        write_one(true);
    }
    at_ = behind;
  }

  void write_repeated(bool writes) {
    const auto begin = at_;
    for (auto left = writes ? random_->count() : 0; left > 0; --left)
      for (at_ = begin; !is_at("}");)
        write_one(true);
    for (at_ = begin; !is_at("}");)
      write_one(false);
    ++at_;
  }

  void write_in_any_order(bool writes) {
    std::vector<std::size_t> items;
    while (!is_at(">")) {
      items.push_back(at_);
      write_one(false);
    }
    const auto behind = at_ + 1;
    for (; writes && !items.empty();) {
      const auto chosen = items.begin() + static_cast<std::ptrdiff_t>(random_->below(items.size()));
      at_ = *chosen;
      items.erase(chosen);
      write_one(true);
    }
    at_ = behind;
  }

  dice* random_;
  const words* form_;
  words* out_;
  std::size_t at_ = 0;
};

/// As people get commands wrong: a word too few, twice, in the wrong place, or of the wrong kind.
void spoil(words& command, dice& random) {
  const auto at = 1 + random.below(command.size() - 1);
  const auto place = command.begin() + static_cast<std::ptrdiff_t>(at);
  switch (random.below(5)) {
  case 0: command.erase(place); break;
  case 1: command.insert(place, std::string{*place}); break;
  case 2: std::swap(command[at], command[1 + random.below(command.size() - 1)]); break;
  default: command[at] = value_of("anything", random);
  }
}

} // namespace

forms::forms(const std::filesystem::path& file) {
  std::ifstream lines{file};
  for (std::string line; std::getline(lines, line);) {
    if (line.starts_with('#'))
      ++parts_;
    auto parts = parts_of(line);
    if (parts.empty() || line.starts_with('#'))
      continue;
    std::size_t weight = 10;
    if (std::isdigit(static_cast<unsigned char>(line.front())) != 0) {
      weight = std::stoul(parts.front());
      parts.erase(parts.begin());
    }
    all_.push_back({parts_ == 0 ? 0 : parts_ - 1, weight, std::move(parts)});
  }
  if (all_.empty())
    throw std::runtime_error{"no forms of commands in " + file.string()};
}

words forms::draw(dice& random, std::size_t part) const {
  const bool is_any = random.below(4) == 0;
  const auto weight_of = [&](const form& one) { return is_any || one.part == part ? one.weight : 0; };
  auto left = random.below(std::accumulate(all_.begin(), all_.end(), std::size_t{0},
                                           [&](std::size_t sum, const form& one) { return sum + weight_of(one); }));
  const auto* chosen = all_.data();
  for (; left >= weight_of(*chosen); ++chosen)
    left -= weight_of(*chosen);
  words command;
  writer{random, chosen->words, command}.write_all();
  while (command.size() > 1 && random.below(16) == 0)
    spoil(command, random);
  if (random.below(16) == 0)
    for (auto& each : command.front())
      each = static_cast<char>(std::tolower(static_cast<unsigned char>(each)));
  return command;
}

} // namespace troupe::testing
