// A name lookup needs a thread, and the process may have none to give.
#include "actors/loop/event_loop.hpp"
#include "tests/library/links/host.hpp"

#include <pthread.h>

namespace troupe::testing::no_thread_test {

namespace {

/// No thread can start meanwhile, because no stack of the default size fits. Unlike `ulimit -u`, that binds root.
class thread_shortage {
public:
  thread_shortage() {
    REQUIRE(::pthread_getattr_default_np(&before_) == 0);
    pthread_attr_t huge;
    ::pthread_attr_init(&huge);
    ::pthread_attr_setstacksize(&huge, std::size_t{1} << 60);
    REQUIRE(::pthread_setattr_default_np(&huge) == 0);
    ::pthread_attr_destroy(&huge);
  }
  thread_shortage(const thread_shortage&) = delete;
  thread_shortage& operator=(const thread_shortage&) = delete;
  ~thread_shortage() {
    ::pthread_setattr_default_np(&before_);
    ::pthread_attr_destroy(&before_);
  }

private:
  pthread_attr_t before_{};
};

} // namespace

TEST_CASE("A dialer that gets no thread for a name lookup keeps dialing") {
  host one{options_of(1)};
  host two{options_of(2)};
  two.open({{peer_id{1}, {"127.0.0.1", free_ports(1).at(0)}}});
  one.open({{peer_id{2}, {"localhost", two.door.bound.port}}});
  one.await_up(2);
  const auto keeps_its_thread = event_loop::shared_by(two.system);
  const thread_shortage shortage;
  two.options.listen = two.door.bound;
  two.close();
  await<link_down>(one.listener);
  two.open({{peer_id{1}, {"127.0.0.1", one.door.bound.port}}});
  one.await_up(2); // At the address of the last lookup.
}

} // namespace troupe::testing::no_thread_test
