// Blocks of entries, as they stay in the log's window.
#include "troupe/entry.hpp"

#include <doctest/doctest.h>

#include <malloc.h>

using namespace troupe;

TEST_CASE("A small block gives back the room that was reserved for a large one") {
  entry_block_builder builder;
  builder.payload().reserve(100'000);
  builder.add(entry_kind::command, std::string(100, 'x'));
  const auto block = builder.take();
  CHECK(::malloc_usable_size(const_cast<char*>(block.payload.view().data())) < 1000);
}
