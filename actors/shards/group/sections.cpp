#include "actors/shards/group/sections.hpp"

#include "messages/wire.hpp"

#include <stdexcept>
#include <utility>

namespace troupe::sharding {

namespace {

class sections_view final : public state_view {
public:
  explicit sections_view(std::deque<std::unique_ptr<state_view>> sections) : sections_{std::move(sections)} {}

  std::string next_chunk() override {
    constexpr std::size_t enough_bytes = std::size_t{256} << 10;
    constexpr std::size_t most_piece_bytes = std::size_t{1} << 30;
    std::string chunk;
    while (chunk.size() < enough_bytes && !sections_.empty()) {
      const auto next = sections_.front()->next_chunk();
      std::string_view rest = next;
      do {
        const auto piece = rest.substr(0, most_piece_bytes);
        wire_writer{chunk}.put(static_cast<std::uint32_t>(piece.size()));
        chunk += piece;
        rest.remove_prefix(piece.size());
      } while (!rest.empty());
      if (next.empty())
        sections_.pop_front();
    }
    return chunk;
  }

private:
  std::deque<std::unique_ptr<state_view>> sections_;
};

class pieces_view final : public state_view {
public:
  explicit pieces_view(std::vector<shared_bytes> pieces) : pieces_{std::move(pieces)} {}

  std::string next_chunk() override {
    return next_ < pieces_.size() ? std::string{std::exchange(pieces_[next_++], {}).view()} : std::string{};
  }

private:
  std::vector<shared_bytes> pieces_;
  std::size_t next_ = 0;
};

} // namespace

std::unique_ptr<state_view> view_of_sections(std::deque<std::unique_ptr<state_view>> sections) {
  return std::make_unique<sections_view>(std::move(sections));
}

std::unique_ptr<state_view> view_of_pieces(std::vector<shared_bytes> pieces) {
  return std::make_unique<pieces_view>(std::move(pieces));
}

section_reader& section_reader::next_section() {
  while (!next_chunk().empty()) {
  }
  is_in_section_ = true;
  return *this;
}

std::string section_reader::next_chunk() {
  if (is_in_section_ && left_in_piece_ == 0) {
    std::string length;
    while (length.size() < sizeof(std::uint32_t))
      length += take(sizeof(std::uint32_t) - length.size());
    left_in_piece_ = wire_reader{length}.take<std::uint32_t>();
    is_in_section_ = left_in_piece_ > 0;
  }
  if (!is_in_section_)
    return {};
  const auto bytes = take(left_in_piece_);
  left_in_piece_ -= bytes.size();
  return std::string{bytes};
}

std::string_view section_reader::take(std::size_t most) {
  if (at_ == chunk_.size()) {
    chunk_ = source_.next_chunk();
    at_ = 0;
  }
  if (chunk_.empty())
    throw std::runtime_error{"the snapshot ends within a section"};
  const auto bytes = std::string_view{chunk_}.substr(at_, most);
  at_ += bytes.size();
  return bytes;
}

} // namespace troupe::sharding
