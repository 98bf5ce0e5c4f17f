// What troupe/replicated.hpp needs of the library.
#include "messages/features.hpp"
#include "messages/text.hpp"
#include "troupe/replicated.hpp"

#include <cctype>

namespace troupe::typed_parts {

namespace {

/// The code, the category and the text.
using stored_error = std::tuple<std::uint8_t, caf::atom_value, std::string>;

caf::error error_with(refusal why, std::string_view words) {
  return {static_cast<std::uint8_t>(why), refusal_category, caf::make_message(std::string{words})};
}

} // namespace

caf::error error_of(refusal why, std::string_view cause) {
  return error_with(why, cause.empty() ? in_words(why) : cause);
}

void save_error(const caf::error& error, std::string& out) {
  out.push_back(static_cast<char>(reply_kind::error));
  if (!error) // `caf::expected` can hold an empty error, which has no code.
    return save_value(stored_error{static_cast<std::uint8_t>(caf::sec::runtime_error), caf::atom("system"), {}}, out);
  const auto& context = error.context();
  auto words = context.match_elements<std::string>() ? context.get_as<std::string>(0)
      : context.empty()                              ? std::string{}
                                                     : to_string(context);
  save_value(stored_error{error.code(), error.category(), std::move(words)}, out);
}

caf::error load_error(std::string_view answer) {
  if (answer.starts_with(static_cast<char>(reply_kind::unknown_read)))
    return error_with(refusal::not_ready, "the answering host's program does not know this read: it had no effect");
  if (!answer.starts_with(static_cast<char>(reply_kind::error)))
    throw std::runtime_error{"it is no answer of a replicated actor"};
  auto [code, category, words] = load_value<stored_error>(answer.substr(1));
  return {code, category, words.empty() ? caf::message{} : caf::make_message(std::move(words))};
}

void throw_unreadable(const std::string& what, const std::exception& why) {
  throw std::runtime_error{what + " does not fit its type in this program (" + why.what()
                           + "). Run a program whose inspect has the former fields. Other fields need a new tag, or a "
                             "state_version with a conversion"};
}

node_config for_replicated_actor(node_config config) {
  config.max_feature_level = std::max<feature_level>(config.max_feature_level, feature::node_sessions);
  if (!config.options.wall_clock)
    config.options.wall_clock = [] {
      return std::chrono::system_clock::now().time_since_epoch() / std::chrono::microseconds{1};
    };
  return config;
}

} // namespace troupe::typed_parts
