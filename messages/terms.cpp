#include "messages/terms.hpp"

#include <utility>

namespace troupe {

namespace {

advice_terms& present_terms() {
  static auto& present = *new advice_terms; // Never destroyed: a node may run after static objects have ended.
  return present;
}

} // namespace

const advice_terms& terms() {
  return present_terms();
}

void use_terms(advice_terms own) {
  present_terms() = std::move(own);
}

} // namespace troupe
