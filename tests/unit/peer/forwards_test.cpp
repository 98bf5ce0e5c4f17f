#include "messages/evaluation_report.hpp"
#include "messages/forwards.hpp"
#include "messages/long_answers.hpp"
#include "messages/node_sessions.hpp"

#include <doctest/doctest.h>

using namespace troupe;

TEST_CASE("A report of an evaluation and its kill are told apart, and a repeated report pauses nothing") {
  using std::chrono::milliseconds;
  const evaluation_report first{group_id{4}, peer_id{1}, term_number{3}, 7, milliseconds{100}};
  const auto content_of = [](const forward& sent) {
    return std::get<forwarded::about_evaluation>(meaning_of(sent)).content;
  };
  const auto report = make_forward(first, peer_id{2});
  const auto kill = make_forward(peer_id{2}, kill_evaluation{first});
  CHECK(kill.about.to == peer_id{1});
  CHECK_FALSE(decode_kill_evaluation(report.about, content_of(report)));
  CHECK_FALSE(decode_evaluation_report(kill.about, content_of(kill)));
  CHECK_FALSE(decode_evaluation_report(report.about, content_of(report).substr(1)));
  CHECK(decode_kill_evaluation(kill.about, content_of(kill)).value().of.is_of_same(first));

  evaluation_report known;
  CHECK(known.follow(decode_evaluation_report(report.about, content_of(report)).value()) == duration::zero());
  CHECK(known.leader == peer_id{1});
  auto later = first;
  later.age = milliseconds{400};
  CHECK(known.follow(later) == duration{milliseconds{300}});
  CHECK_FALSE(known.follow(later));
  CHECK_FALSE(known.follow(first));
}

TEST_CASE("Long answers are joined from their pieces, and never around a lost one") {
  answer_list answers;
  answers.add("first");
  answers.add("the second");
  const auto pieces = in_pieces({.address = nullptr, .number = 9, .offset = 2}, answers, 4);
  REQUIRE(pieces.size() == 4);
  answer_joiner joiner;
  const auto add = [&](std::size_t i) { return joiner.add(std::get<answer_list>(pieces.at(i).what).at(0)); };
  for (const std::size_t i : {0, 2, 3, 1, 0, 1, 0, 1, 2})
    CHECK_FALSE(add(i));
  const auto whole = add(3).value();
  CHECK((whole.number == 9 && whole.offset == 2));
  CHECK(whole.answers.count() == 2);
  CHECK(whole.answers.at(1) == "the second");
}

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
  CHECK(std::get<forwarded::index_request>(meaning_of(index)).term == term_number{});
  // Older releases go by the operation and the kind alone. A content of another length names no term.
  const auto with_term = of(about, operation::query, entry_kind::no_op, {"\5\0\0\0\0\0\0\0", 8});
  check_same(make_forward(about, 7, forwarded::index_request{term_number{5}}), with_term);
  CHECK(std::get<forwarded::index_request>(meaning_of(with_term)).term == term_number{5});
  const auto longer = of(about, operation::query, entry_kind::no_op, "123456789");
  CHECK(std::get<forwarded::index_request>(meaning_of(longer)).term == term_number{});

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
