#include "messages/program_version.hpp"

#include "messages/text.hpp"

#include <stdexcept>
#include <utility>

namespace troupe {

void switch_versions(state_machine& machine, program_version from, command at) try {
  const auto to = std::exchange(at.version, from);
  while (at.version < to) {
    ++at.version;
    machine.switch_program_version(at);
  }
} catch (...) {
  throw std::runtime_error{"the conversion to program version " + std::to_string(at.version) + " at entry "
                           + text(at.index) + " has thrown: " + current_exception_text()
                           + ". Nothing is lost: mend the conversion, keep the version, and restart each host"};
}

void require_layout(const state_machine& machine, program_version version, const std::vector<std::uint64_t>& saved) {
  const auto own = machine.saved_layout(version);
  const auto differs = std::ranges::mismatch(saved, own).in1;
  if (own.empty() || differs == saved.end())
    return;
  throw std::runtime_error{
      "the state's layout has changed without a conversion: its field " + std::to_string(differs - saved.begin() + 1)
      + " is not as in the stored data, which are of program version " + std::to_string(version)
      + ". Nothing is lost. Run the former program, or keep the former struct and give the new one `using version = "
        "troupe::state_version<"
      + std::to_string(version + 1) + ", former>` and a `convert`"};
}

std::string current_exception_text() try { throw; } catch (const std::exception& failure) {
  return failure.what();
} catch (...) {
  return "something that is no std::exception";
}

} // namespace troupe
