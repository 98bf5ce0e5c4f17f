#include "messages/forwards.hpp"
#include "messages/node_sessions.hpp"

#include <doctest/doctest.h>

using namespace troupe;

TEST_CASE("Each meaning of a forward has the form that released nodes send") {
  const envelope about{group_id{}, peer_id{1}, peer_id{2}, {}};
  const auto of = [](envelope to, operation what, entry_kind kind, std::string_view content = {}) {
    return forward{to, 7, what, single_entry(kind, content)};
  };
  const auto check_same = [](const forward& made, const forward& released) {
    CHECK(made.about.group == released.about.group);
    CHECK(made.what == released.what);
    CHECK(made.block.payload.view() == released.block.payload.view());
  };

  const auto change = of(about, operation::command, entry_kind::configuration, "add");
  check_same(make_forward(about, 7, forwarded::change_of_members{"add"}), change);
  CHECK(std::get<forwarded::change_of_members>(meaning_of(change)).request == "add");

  const auto index = of(about, operation::query, entry_kind::no_op);
  check_same(make_forward(about, 7, forwarded::index_request{}), index);
  CHECK(std::holds_alternative<forwarded::index_request>(meaning_of(index)));

  const auto status =
      of({group_id{0xffffffff}, about.from, about.to, {}}, operation::command, entry_kind::command, "f");
  check_same(make_forward(about.from, about.to, forwarded::shard_status{"f"}), status);
  CHECK(std::get<forwarded::shard_status>(meaning_of(status)).frame == "f");

  CHECK(std::holds_alternative<forwarded::keep_alive>(meaning_of(make_forward(about, forwarded::keep_alive{}))));

  // An empty query of a client is no request for the index.
  const auto query = of(about, operation::query, entry_kind::command);
  CHECK_FALSE(std::get<forwarded::batch>(meaning_of(query)).is_numbered);
  const forward numbered{about, 7, operation::command, with_header({{}, 1, 1, 1, false}, query.block.payload.view())};
  CHECK(std::get<forwarded::batch>(meaning_of(numbered)).is_numbered);
}
