#include "app/protocol/reply_parts.hpp"

#include <doctest/doctest.h>

#include <string>

TEST_CASE("the end of a reply is found, also behind an empty string") {
  for (const std::string reply :
       {"$0\r\n\r\n", "*2\r\n$0\r\n\r\n:1\r\n", "$-1\r\n", "*0\r\n", "%1\r\n+a\r\n$1\r\nb\r\n"})
    CHECK(troupe::resp::first_reply_bytes(reply + "+next\r\n") == reply.size());
}
