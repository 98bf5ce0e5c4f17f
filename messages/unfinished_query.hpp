/// \file
/// The one exception of a query that ends its node.
#pragma once

#include <stdexcept>

namespace troupe {

/// Some of Troupe's own queries advance a backup or a shard's export. After an exception, a retry would skip data.
struct unfinished_query : std::runtime_error {
  using std::runtime_error::runtime_error;
};

} // namespace troupe
