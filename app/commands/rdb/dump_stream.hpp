/// \file
/// Streams in the payloads of DUMP and RESTORE, with their groups, consumers and pending entries.
#pragma once

#include "app/commands/rdb/dump_bytes.hpp"
#include "app/kv/stream.hpp"

#include <cstdint>
#include <string>

namespace troupe::commands::dump {

/// As Redis 7.0 writes it.
void append_stream(std::string& out, const kv::stream_value& stream);

/// Which Redis wrote it: those before 7.0 keep less of what a stream has been through, and those from 7.2 on also when
/// a consumer was given something last.
enum class stream_form : std::uint8_t { before_7, of_7, of_7_2 };

/// Total: any bytes can be given to it. What makes no sense throws `refused`.
[[nodiscard]] kv::stream_value stream_from(reader& from, stream_form form, kv::generation now);

} // namespace troupe::commands::dump
