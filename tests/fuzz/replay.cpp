// Plays inputs through a fuzz target without libFuzzer: fuzz_TARGET FILE-OR-DIRECTORY...
// A target that finds something aborts, so the last line printed names the input.
#include <algorithm>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <iterator>
#include <vector>

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* bytes, std::size_t size);

/// Custom mutators link to this. A replay never calls them.
extern "C" std::size_t LLVMFuzzerMutate(std::uint8_t*, std::size_t size, std::size_t) {
  return size;
}

int main(int argc, char** argv) {
  std::vector<std::filesystem::path> inputs;
  for (int i = 1; i < argc; ++i)
    if (std::filesystem::is_directory(argv[i]))
      inputs.insert(inputs.end(), std::filesystem::directory_iterator{argv[i]}, {});
    else
      inputs.emplace_back(argv[i]);
  if (inputs.empty()) {
    std::cerr << "no input: name a file, or a directory with files\n";
    return 2;
  }
  std::sort(inputs.begin(), inputs.end());
  for (const auto& each : inputs) {
    std::cout << each.string() << std::endl;
    std::ifstream file{each, std::ios::binary};
    if (!file) {
      std::cerr << "cannot read " << each.string() << '\n';
      return 2;
    }
    const std::vector<std::uint8_t> bytes(std::istreambuf_iterator<char>{file}, {});
    LLVMFuzzerTestOneInput(bytes.data(), bytes.size());
  }
  std::cout << inputs.size() << " inputs, nothing found\n";
}
