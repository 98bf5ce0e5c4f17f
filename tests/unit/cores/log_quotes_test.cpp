#include "actors/log_quotes.hpp"
#include "actors/support/shell_word.hpp"

#include <doctest/doctest.h>

using namespace troupe;

TEST_CASE("nothing in the words of a log line ends its quotes or its line") {
  CHECK(in_log_quotes("") == R"("")");
  CHECK(in_log_quotes("plain words") == R"("plain words")");
  CHECK(in_log_quotes(R"(cluster "blue")") == R"("cluster \"blue\"")");
  CHECK(in_log_quotes(R"(a\" level=critical)") == R"("a\\\" level=critical")");
  CHECK(in_log_quotes("one\ntwo\x1b[31m\x7f") == R"("one\x0atwo\x1b[31m\x7f")");
  CHECK(in_log_quotes("caf\xc3\xa9") == "\"caf\xc3\xa9\"");
}

TEST_CASE("log lines and suggested commands escape U+0080 to U+009F, and bytes that are no UTF-8") {
  CHECK(in_log_quotes("\xc2\x80\xc2\x9f\xc2\xa0") == "\"\\xc2\\x80\\xc2\\x9f\xc2\xa0\"");
  CHECK(in_log_quotes("\x9b\xe2\x82\"") == R"("\x9b\xe2\x82\"")");
  CHECK(shell_word("\xc2\x9b'\xc3\x9b") == "''$'\\xc2'''$'\\x9b'''\\''\xc3\x9b'");
}
