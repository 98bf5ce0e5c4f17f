// What troupe/replicated.hpp needs of the library.
#include "messages/text.hpp"
#include "troupe/replicated.hpp"

#include <cctype>

namespace troupe::typed_parts {

namespace {

/// The code, the category and the text.
using stored_error = std::tuple<std::uint8_t, seam::error_category, std::string>;

caf::error error_with(refusal why, std::string_view words) {
  return seam::error_from({static_cast<std::uint8_t>(why), refusal_category, std::string{words}});
}

} // namespace

caf::error error_of(refusal why, std::string_view cause) {
  return error_with(why, cause.empty() ? in_words(why) : cause);
}

void save_error(const caf::error& error, std::string& out, std::span<const seam::error_enum> known) {
  out.push_back(static_cast<char>(reply_kind::error));
  // `caf::expected` can hold an empty error, which has no code.
  auto parts = seam::parts_of(error ? error : caf::make_error(caf::sec::runtime_error), known);
  save_value(stored_error{parts.code, parts.category, std::move(parts.words)}, out);
}

caf::error load_error(std::string_view answer, std::span<const seam::error_enum> known) {
  if (answer.starts_with(static_cast<char>(reply_kind::unknown_read)))
    return error_with(refusal::not_ready, "the answering host's program does not know this read: it had no effect");
  if (!answer.starts_with(static_cast<char>(reply_kind::error)))
    throw std::runtime_error{"it is no answer of a replicated actor"};
  auto [code, category, words] = load_value<stored_error>(answer.substr(1));
  return seam::error_from({code, category, std::move(words)}, known);
}

void throw_unreadable(const std::string& what, const std::exception& why) {
  throw std::runtime_error{what + " does not fit its type in this program (" + why.what()
                           + "). Run a program whose inspect has the former fields. Other fields need a new tag, or a "
                             "state_version with a conversion"};
}

} // namespace troupe::typed_parts
