// Counts one visit in a running cluster. It counts exactly once, even if a node dies meanwhile.
#include <troupe/client.hpp>

#include <iostream>
#include <stdexcept>

int main(int argc, char** argv) {
  if (argc < 2) {
    std::cerr << "usage: visits HOST:PORT...\n";
    return 2;
  }
  try {
    troupe::client client{{.addresses = {argv + 1, argv + argc}}};
    const auto reply = client.write({"INCR", "visits"});
    if (reply.is_error()) {
      std::cerr << reply.text << '\n';
      return 1;
    }
    std::cout << reply.number << '\n';
  } catch (const std::invalid_argument& wrong) {
    std::cerr << wrong.what() << '\n';
    return 2;
  }
}
