/// \file
/// The name of a program's type, for an error.
#pragma once

#include <cxxabi.h>

#include <cstdlib>
#include <memory>
#include <string>
#include <typeinfo>

namespace troupe::typed_parts {

[[nodiscard]] inline std::string name_in_source(const std::type_info& type) {
  int status = 0;
  const std::unique_ptr<char, void (*)(void*)> name{abi::__cxa_demangle(type.name(), nullptr, nullptr, &status),
                                                    std::free};
  return name ? name.get() : type.name();
}

} // namespace troupe::typed_parts
