#include "persistence/library_errors.hpp"

#include "messages/library_names.hpp"
#include "persistence/errors.hpp"
#include "troupe/node.hpp"

#include <system_error>

namespace troupe {

void rethrow_renamed() {
  try {
    throw;
  } catch (const storage_error& failure) {
    throw storage_error{failure.file(), failure.offset(), with_library_names(failure.why()), failure.kind(),
                        failure.records()};
  } catch (const listen_error& failure) {
    throw listen_error{with_library_names(failure.what())};
  } catch (const tls_error& failure) {
    throw tls_error{with_library_names(failure.what())};
  } catch (const std::system_error& failure) {
    if (failure.code() != std::errc::resource_unavailable_try_again)
      throw;
    throw std::system_error{failure.code(),
                            "a thread cannot start; raise ulimit -u, -d or -v, or the container's limit of processes"};
  }
}

} // namespace troupe
