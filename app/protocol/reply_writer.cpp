#include "app/protocol/reply_writer.hpp"

#include "app/protocol/numbers.hpp"

namespace troupe::commands {

void reply_writer::real(double value) {
  const auto text = text_of(value);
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
