# Floors 0 and 1: the public nouns and what may be said. No CAF in here; protocol.hpp is a header for those above.
file(GLOB sources CONFIGURE_DEPENDS *.cpp)
add_library(troupe_messages STATIC ${sources})
target_include_directories(troupe_messages PUBLIC ${PROJECT_SOURCE_DIR} ${PROJECT_SOURCE_DIR}/include)
target_link_libraries(troupe_messages PRIVATE ISAL::isal)
# What nearly every plain file includes, parsed once for all floors without CAF.
target_precompile_headers(troupe_messages PRIVATE <algorithm> <chrono> <cstdint> <deque> <filesystem> <functional> <map>
                          <memory> <optional> <set> <span> <sstream> <string> <string_view> <tuple> <unordered_map>
                          <utility> <variant> <vector>)
troupe_unity_by_folder(troupe_messages)
