// The server's parts run in these tests without its `main`, which would choose the terms.
#include "app/cli/server_terms.hpp"

namespace {

const bool has_server_terms = (troupe::use_terms(troupe::server_terms()), true);

} // namespace
