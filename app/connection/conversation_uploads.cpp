// Writes with a large argument. The command stays in the parser until that is in the log, piece by piece.
#include "app/connection/conversation.hpp"
#include "app/protocol/reply.hpp"
#include "app/store/uploads.hpp"

#include <algorithm>

namespace troupe::resp {

namespace {

/// A longer first argument is not named as the value's key.
constexpr std::size_t most_upload_key_bytes = 1024;

std::size_t position_of_longest(std::span<const std::string_view> arguments) {
  const auto longest = std::ranges::max_element(arguments, {}, &std::string_view::size);
  return static_cast<std::size_t>(longest - arguments.begin());
}

} // namespace

bool conversation::needs_upload(const command_description& command, std::span<const std::string_view> arguments) const {
  return parser_.text().size() > limits_->piece_bytes && knows_all_commands_ && !command.is_read() && !command.may_wait
      && arguments[position_of_longest(arguments)].size() > limits_->piece_bytes
      && reading_form(command, arguments) == nullptr && records_->allows_uploads()
      && !(upload_ && (upload_->is_declined || upload_->is_stale(records_->present)));
}

bool conversation::take_upload(const command_description& command, std::span<const std::string_view> arguments,
                               output& out) {
  if (!slots_.empty())
    return false; // Earlier commands are not answered yet.
  const auto position = position_of_longest(arguments);
  const auto value = arguments[position];
  if (!upload_) {
    upload_ = std::make_unique<upload>(value.size(), *limits_);
    ++uploads_;
  }
  if (upload_->refused) {
    say_error(*upload_->refused == refusal::uncertain
                  ? "CLUSTERDOWN the leader was lost while the large value was sent; nothing was done, try again"
                  : text_of(*upload_->refused, true),
              out);
    return true;
  }
  const commands::upload_id id{around_->home(), session_.who.id, uploads_};
  if (upload_->is_sent()) {
    const auto header = header_of(command, session_.database);
    const auto bytes =
        encoded_bytes(arguments) - value.size() + commands::most_header_bytes + commands::upload_overhead_bytes;
    return ask({false, true, 0, bytes}, out, [&](std::string& content) {
      commands::append_uploaded_call(content, id, header, arguments, position);
      upload_.reset();
    });
  }
  const auto now = records_->present;
  const auto next = upload_->step(!heard_all_ && records_->requests.has_others_than(session_.who.id, now), now);
  if (!next)
    return false;
  const auto key = position > 1 && arguments[1].size() <= most_upload_key_bytes ? arguments[1] : std::string_view{};
  const auto bytes = next->count + key.size() + commands::upload_overhead_bytes;
  if (!batcher_->has_room(bytes)) {
    say_error(refusal_text(refusal::busy, true), out);
    return true;
  }
  commands::append_piece(batcher_->begin(operation::command, bytes), id, key, value, next->offset, next->count);
  batcher_->end(operation::command, session_.who.id, first_sequence_);
  slots_.emplace_back().what = awaits::piece;
  return false;
}

// If this entry is lost, the replicas drop the pieces in time.
bool conversation::abandon_upload() {
  if (std::exchange(upload_, nullptr) == nullptr)
    return false;
  const auto entry = commands::end_of_upload({around_->home(), session_.who.id, uploads_});
  batcher_->begin(operation::command, entry.size()) += entry;
  batcher_->end(operation::command, 0, 0); // Nobody has to hear the answer.
  return true;
}

/// The state machine's answer to a piece, or why there is none. The client hears nothing of it.
void conversation::hear_of_piece(std::string_view answer, std::optional<refusal> refused) {
  hold(slots_.front(), {});
  last_heard_ = records_->present; // The client is not idle.
  upload_->is_declined = refused ? *refused == refusal::too_large : answer != reply::ok;
  upload_->refused = refused;
}

} // namespace troupe::resp
