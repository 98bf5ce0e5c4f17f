#include "app/protocol/reply_writer.hpp"

#include "app/protocol/numbers.hpp"

#include <cmath>

namespace troupe::commands {

void reply_writer::real(double value) {
  // In the replies of Redis 7.2, zero keeps its sign, and not-a-number loses it.
  const auto text = !is_7_2_ || value == 0 ? text_of(value) : std::isnan(value) ? "nan" : short_text_of(value);
  if (resp3_)
    out_->append(",").append(text).append("\r\n");
  else
    bulk(text);
}

void reply_writer::verbatim(std::string_view text) {
  if (!resp3_)
    return bulk(text);
  reply::append_header(*out_, '=', static_cast<std::int64_t>(text.size() + 4));
  out_->append("txt:").append(text).append("\r\n");
}

} // namespace troupe::commands
