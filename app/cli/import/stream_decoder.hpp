/// \file
/// Turns the bytes that a master sends to its replica into steps. No sockets.
#pragma once

#include "actors/client/resp_reply_reader.hpp"
#include "app/cli/import/import_step.hpp"

namespace troupe::importing {

/// A step ends between the source's transactions.
/// A transaction is split only after 8 MiB, 500,000 words or a FUNCTION command.
class stream_decoder {
public:
  /// The first byte that is fed follows `offset`. The cluster takes arguments of up to `most_argument_bytes`.
  stream_decoder(std::int64_t offset, unsigned database, std::size_t most_argument_bytes)
      : most_argument_bytes_{most_argument_bytes}, fed_{offset}, database_{database}, read_{offset, database},
        taken_{read_} {}

  void feed(std::string_view bytes);

  /// Returns the next step, which may have no commands; nothing if more bytes are needed.
  /// Throws `must_begin_again` at a command that Troupe cannot import, once all before it is returned.
  [[nodiscard]] std::optional<import_step> take();

  /// The source's offset and selected database behind the last step.
  [[nodiscard]] std::int64_t offset() const { return taken_.offset; }
  [[nodiscard]] unsigned database() const { return taken_.database; }

private:
  struct place {
    std::int64_t offset;
    unsigned database;
  };

  /// Adds the next command to `open_`. Returns false if it has not arrived, or sets `refusal_`.
  bool read_command();
  void add(std::vector<std::string> command);

  resp_reply_reader reader_;
  std::size_t most_argument_bytes_;
  std::int64_t fed_;
  unsigned database_;
  place read_; ///< Behind `open_`.
  place taken_;
  import_step open_; ///< The command or transaction that is in no step yet.
  bool is_in_transaction_ = false;
  std::string refusal_;
};

} // namespace troupe::importing
