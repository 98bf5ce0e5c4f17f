/// \file
/// Lets the node free the large buffers that its program's `operator delete` keeps for the next use.
#pragma once

namespace troupe::resp {

/// Null if the program keeps none. It is set before `main`, and any thread may call it.
inline void (*free_spare_buffers)() = nullptr;

} // namespace troupe::resp
