/// \file
/// One reply of a Redis server (RESP2), as `troupe::client` returns it.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace troupe {

struct resp_reply {
  enum class kind {
    status,  ///< `+OK`: `text`.
    error,   ///< `-CODE words`: `text` without the dash.
    integer, ///< `:1`: `number`.
    bulk,    ///< `$2 hi`: `text`.
    null,    ///< `$-1` or `*-1`.
    array,   ///< `*1 ...`: `elements`.
    lost,    ///< No reply came, and `text` says why. `troupe::client` returns an error instead.
  };

  kind what = kind::lost;
  std::string text = {};
  std::int64_t number = 0;
  std::vector<resp_reply> elements = {};

  [[nodiscard]] bool is_ok() const { return what == kind::status && text == "OK"; }
  [[nodiscard]] bool is_lost() const { return what == kind::lost; }
  [[nodiscard]] bool is_error() const { return what == kind::error; }
  /// Returns whether this is an error whose first word is `code`, such as "CLUSTERDOWN".
  [[nodiscard]] bool is_error(std::string_view code) const {
    return is_error() && std::string_view{text}.substr(0, text.find(' ')) == code;
  }

  friend bool operator==(const resp_reply&, const resp_reply&) = default;
};

} // namespace troupe
