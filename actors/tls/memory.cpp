#include "actors/tls/memory.hpp"

#include <malloc.h>
#include <openssl/crypto.h>

#include <cstdlib>
#include <utility>

namespace troupe::tls {

namespace {

thread_local std::ptrdiff_t* open_account = nullptr;

/// Includes malloc's header, as the process's own measure does.
void count_block(void* block, std::ptrdiff_t sign) {
  if (open_account != nullptr && block != nullptr)
    *open_account += sign * static_cast<std::ptrdiff_t>(::malloc_usable_size(block) + sizeof(std::size_t));
}

void* counted_malloc(std::size_t bytes, const char*, int) {
  auto* block = bytes == 0 ? nullptr : std::malloc(bytes);
  count_block(block, 1);
  return block;
}

void counted_free(void* block, const char*, int) {
  count_block(block, -1);
  std::free(block);
}

void* counted_realloc(void* block, std::size_t bytes, const char* file, int line) {
  if (bytes == 0) {
    counted_free(block, file, line);
    return nullptr;
  }
  count_block(block, -1);
  auto* moved = std::realloc(block, bytes);
  count_block(moved, 1); // After a failure the old block is not counted; OpenSSL then ends the connection.
  return moved;
}

} // namespace

bool count_memory() {
  return CRYPTO_set_mem_functions(counted_malloc, counted_realloc, counted_free) == 1;
}

memory_account::memory_account(std::ptrdiff_t& bytes) : outer_{std::exchange(open_account, &bytes)} {}

memory_account::~memory_account() {
  open_account = outer_;
}

} // namespace troupe::tls
