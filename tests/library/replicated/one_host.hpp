#pragma once

#include "tests/library/replicated/nodes.hpp"
#include "troupe/replicated.hpp"

#include <filesystem>
#include <fstream>
#include <iterator>

namespace troupe::library {

/// One host, whose programs follow each other on one directory.
struct one_host : nodes_of<> {
  one_host() : nodes_of{1} {}

  /// Returns a node whose state machine is that of `State`.
  template <class State>
  std::unique_ptr<node> run() {
    return std::make_unique<node>(system, own, std::make_shared<replicated_machine<State>>());
  }

  template <class State, class Message>
  static auto ask(node& at, const Message& message) {
    using machine = replicated_machine<State>;
    const auto content = machine::encode(message);
    const auto result =
        (machine::template operation_of<Message> == operation::query ? at.read(content) : at.submit(content)).get();
    REQUIRE_MESSAGE(result.is_answered(), result.answer);
    return machine::template decode_reply<Message>(result.answer);
  }

  /// Returns all files of the directory, with their bytes.
  [[nodiscard]] std::map<std::filesystem::path, std::string> files() const {
    std::map<std::filesystem::path, std::string> all;
    for (const auto& each : std::filesystem::recursive_directory_iterator{own.data_directory})
      if (std::ifstream in{each.path(), std::ios::binary}; each.is_regular_file())
        all[each.path()].assign(std::istreambuf_iterator<char>{in}, {});
    return all;
  }

  /// Returns the error of a start, which must leave every file as it is.
  doctest::String refusal_of(const std::function<void()>& start) const {
    const auto before = files();
    try {
      start();
    } catch (const std::runtime_error& refusal) {
      CHECK((files() == before));
      return refusal.what();
    }
    return "it has started";
  }

  node_config own = [this] {
    auto made = config(0);
    made.max_feature_level = 3;
    made.options.snapshots = {};
    made.options.state_hash_entries = 0;
    return made;
  }();
};

} // namespace troupe::library
