// Local messages behave as CAF's own: in a mailbox, in a shared `caf::message`, and in a typed handle.
#include "tests/support/caf_versions.hpp"

#include <doctest/doctest.h>

#include <memory>

#ifdef TROUPE_CAF_1

TEST_CASE("A local message has a mailbox element of Troupe's own") {
  SKIP_WITH_CAF_1("CAF 1.1 stores each message in the same way")
}

#else

namespace troupe {
struct local_parcel {
  std::shared_ptr<int> content;
};
struct plain_parcel {};
} // namespace troupe

TROUPE_LOCAL_MESSAGE(local_parcel)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::plain_parcel)

namespace troupe {

TEST_CASE("A local message is copied or moved out of its mailbox, and each copy is freed") {
  const auto content = std::make_shared<int>(7);
  auto element = caf::make_mailbox_element(nullptr, caf::make_message_id(), {}, local_parcel{content});
  CHECK(element->content().match_elements<local_parcel>());
  CHECK_FALSE(element->content().match_elements<plain_parcel>());
  CHECK(element->content().type_token() == caf::make_type_token<local_parcel>());
  CHECK(content.use_count() == 2);
  {
    const auto copied = element->copy_content_to_message();
    CHECK(content.use_count() == 3);
    const auto moved = element->move_content_to_message();
    CHECK(content.use_count() == 3);
    element.reset();
    CHECK(copied.get_as<local_parcel>(0).content == content);
    CHECK(moved.get_as<local_parcel>(0).content == content);
    CHECK(to_string(moved).find("local_parcel") != std::string::npos);
  }
  CHECK(content.use_count() == 1);
}

TEST_CASE("A change of a shared local message leaves the other holders' value") {
  const auto content = std::make_shared<int>(7);
  const auto original =
      caf::make_mailbox_element(nullptr, caf::make_message_id(), {}, local_parcel{content})->move_content_to_message();
  auto shared = original;
  auto by_values = caf::message::copy(original.content());
  CHECK(content.use_count() == 3);
  shared.get_mutable_as<local_parcel>(0).content.reset();
  by_values.get_mutable_as<local_parcel>(0).content.reset();
  CHECK(original.get_as<local_parcel>(0).content == content);
  CHECK(content.use_count() == 2);
}

TEST_CASE("A handler of a local message has the name that CAF would give it") {
  caf::actor_system_config config;
  const caf::actor_system system{config};
  auto wanted = caf::get_rtti_from_mpi<caf::reacts_to<plain_parcel>>(system.types());
  wanted.replace(wanted.find("plain"), 5, "local");
  CHECK(caf::get_rtti_from_mpi<caf::reacts_to<local_parcel>>(system.types()) == wanted);
}

} // namespace troupe

#endif
