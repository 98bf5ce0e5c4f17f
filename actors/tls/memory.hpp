/// \file
/// Counts the memory that OpenSSL allocates for each connection.
#pragma once

#include <cstddef>

namespace troupe::tls {

/// Installs the counting allocator in OpenSSL, for the whole process. So only a program calls this, before it uses
/// OpenSSL. Returns false if that is too late; nothing is counted then.
bool count_memory();

/// While it exists, OpenSSL's allocations on this thread raise `bytes`, and its frees lower them.
class memory_account {
public:
  explicit memory_account(std::ptrdiff_t& bytes);
  ~memory_account();
  memory_account(const memory_account&) = delete;
  memory_account& operator=(const memory_account&) = delete;

private:
  std::ptrdiff_t* outer_;
};

} // namespace troupe::tls
