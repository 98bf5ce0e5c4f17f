#include "app/http/service.hpp"

#include "actors/link/socket.hpp"
#include "actors/log_quotes.hpp"
#include "actors/logging.hpp"
#include "actors/support/log_throttle.hpp"
#include "app/http/channel.hpp"
#include "app/http/routes.hpp"
#include "app/protocol/words.hpp"
#include "troupe/entry.hpp"
#include "troupe/node.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/thread_pool.hpp>
#include <boost/asio/write.hpp>

#include <pthread.h>

#include <algorithm>
#include <array>
#include <list>
#include <stdexcept>
#include <tuple>

namespace troupe::http {

namespace {

namespace asio = boost::asio;
using asio::ip::tcp;
using boost::system::error_code;
using real_clock = std::chrono::steady_clock;

/// A node reserves 128 descriptors for all that is no Redis client. These come out of that reserve.
constexpr std::size_t most_connections = 32;
/// For a whole request, with the idle time and the TLS handshake before it. The same for a whole response.
constexpr auto transfer_deadline = std::chrono::seconds{10};
/// For the node's report. An event loop that takes longer is not alive.
constexpr auto report_deadline = std::chrono::seconds{3};
/// How long /readyz waits for a read that is under way.
constexpr auto readiness_timeout = std::chrono::seconds{2};
/// Closing a socket with unread bytes resets it, and the client may lose the response. So those are read first.
constexpr auto closing_deadline = std::chrono::seconds{1};
/// All requests that wait share one order. So the event loop gets 100 a second at most, whatever clients do.
constexpr auto between_orders = std::chrono::milliseconds{10};
constexpr auto after_failed_accept = std::chrono::milliseconds{100};
/// For each piece of a backup, during which the node takes no snapshot. A socket takes more bytes only after its
/// reader has taken up to some megabytes. So this still serves a reader of 10 KB a second.
constexpr auto piece_deadline = std::chrono::minutes{5};
/// Of one verb, so that backups that wait for each other keep no change of members out.
constexpr std::ptrdiff_t most_admin_calls = 4;
constexpr std::size_t most_workers = most_connections / 2;

/// The thread of an operator's call. It does one job at a time, and posts each result to the service's thread.
/// It never waits for that thread or for the client. So it ends at the latest with the node.
struct admin_worker {
  explicit admin_worker(std::string its_verb) : verb{std::move(its_verb)} {}
  /// The last job must have been posted: it destroys `body`.
  ~admin_worker() { thread.join(); }

  std::string verb;
  std::unique_ptr<chunk_source> body; ///< Only jobs touch it, and `checksum`.
  std::uint32_t checksum = 0;
  asio::thread_pool thread{1};
};

/// A request that waits for the node's report.
struct open_request {
  resp::report_request wanted;
  real_clock::time_point since;
  bool is_ordered = false; ///< It is part of the order that is under way.
};

struct client {
  client(tcp::socket accepted, const service_options& options)
      : socket{std::move(accepted)}, timer{socket.get_executor()}, address{other_end_of(socket.native_handle())},
        bytes{options.tls, options.credentials, options.clients} {}

  tcp::socket socket;
  asio::steady_timer timer;
  endpoint address;
  channel bytes;
  std::optional<open_request> waiting;
  admin_worker* worker = nullptr;                       ///< Set from an operator's call until its last bytes are made.
  real_clock::time_point served_at = real_clock::now(); ///< Its last response, or its arrival.
  std::array<char, 4096> received{};
  std::vector<char> sending;
};

using client_ptr = std::shared_ptr<client>;
/// Passes a worker's result to its client. Returns whether that ends the call.
using call_step = std::function<bool(const client_ptr&)>;

std::string words_of_exception() try { throw; } catch (const std::exception& failure) {
  return failure.what();
} catch (...) {
  return "the state's view threw something that is no std::exception";
}

tcp protocol_of(int socket) {
  int family = AF_INET;
  socklen_t size = sizeof family;
  ::getsockopt(socket, SOL_SOCKET, SO_DOMAIN, &family, &size);
  return family == AF_INET6 ? tcp::v6() : tcp::v4();
}

} // namespace

/// Each client has one operation under way at a time: it reads, waits for the node, or writes.
class service::loop : public std::enable_shared_from_this<loop> {
public:
  loop(service_options options, const std::vector<int>& sockets)
      : options_{std::move(options)}, routes_{options_.listen.host, options_.page, options_.admins},
        demands_certificates_{options_.clients.needs_certificate} {
    options_.clients.needs_certificate = demands_certificates_ || !options_.admins.certificates.empty();
    options_.clients.allows_anonymous = true;
    for (const int each : sockets)
      accept(acceptors_.emplace_back(context_, protocol_of(each), each));
  }

  /// Any thread may use it to post or stop.
  [[nodiscard]] asio::io_context& context() { return context_; }

  void attach(std::function<void(resp::report_order)> send, admin_handler execute) {
    send_ = std::move(send);
    execute_ = std::move(execute);
  }
  void report_full_disk() { is_disk_full_ = true; }

  void renew(tls::shared_credentials credentials) {
    options_.credentials = std::move(credentials);
    for (const auto& each : std::vector{clients_}) {
      each->bytes.renew(options_.credentials);
      if (!each->bytes.trouble().empty())
        close(each);
    }
  }

  /// The thread must have ended.
  void close_all() {
    acceptors_.clear();
    for (const auto& each : std::vector{clients_})
      close(each);
    workers_.clear();
  }

private:
  // -- connections ---------------------------------------------------------------------------------------------------

  void accept(tcp::acceptor& acceptor) {
    acceptor.async_accept([this, &acceptor](error_code fault, tcp::socket socket) {
      if (!fault) {
        admit(std::move(socket));
        return accept(acceptor);
      }
      const auto pause = std::make_shared<asio::steady_timer>(context_, after_failed_accept);
      pause->async_wait([this, &acceptor, pause](error_code) { accept(acceptor); });
    });
  }

  void admit(tcp::socket socket) {
    if (clients_.size() >= most_connections)
      close(least_deserving());
    error_code ignored;
    socket.set_option(tcp::no_delay{true}, ignored);
    const auto one = clients_.emplace_back(std::make_shared<client>(std::move(socket), options_));
    set_deadline(one, transfer_deadline);
    proceed(one);
  }

  /// Returns the connection that makes room for a new one: the stalest of the host that has most.
  /// So slow or idle connections cannot keep a probe out. They end no operator's call either.
  [[nodiscard]] client_ptr least_deserving() const {
    const auto now = real_clock::now();
    return std::ranges::max(clients_, {}, [&](const client_ptr& one) {
      const auto is_neighbour = [&](const client_ptr& other) { return other->address.host == one->address.host; };
      return std::tuple{one->worker == nullptr, std::ranges::count_if(clients_, is_neighbour), !one->waiting,
                        now - one->served_at};
    });
  }

  void close(const client_ptr& one) {
    if (std::erase(clients_, one) == 0)
      return;
    if (const auto why = one->bytes.trouble(); !why.empty())
      warn("event=http_tls_failed", *one, " why=" + in_log_quotes(why));
    error_code ignored;
    one->socket.close(ignored);
    one->timer.cancel();
    one->waiting.reset();
    release_worker(*one);
  }

  void set_deadline(const client_ptr& one, real_clock::duration span) {
    one->timer.expires_after(span);
    one->timer.async_wait([this, one](error_code fault) {
      if (fault || real_clock::now() < one->timer.expiry()) // The timer may have been set again meanwhile.
        return;
      if (one->waiting)
        finish(one, {resp::report::unavailable, "the node's event loop has not responded for 3 s"});
      else
        close(one);
    });
  }

  /// Begins the client's next operation.
  void proceed(const client_ptr& one) {
    one->sending = one->bytes.take_output();
    if (one->sending.empty() && one->worker != nullptr)
      return fetch_piece(one);
    if (one->sending.empty()) {
      const bool allows_post = options_.handler != nullptr || options_.admins.admits_anybody();
      if (const auto next = one->bytes.next_request(allows_post); next && !respond_at_once(one, *next))
        return;
      one->sending = one->bytes.take_output();
    }
    if (!one->sending.empty())
      return write(one);
    if (error_code ignored; one->bytes.is_over()) {
      one->socket.shutdown(tcp::socket::shutdown_send, ignored);
      set_deadline(one, closing_deadline);
    }
    read(one);
  }

  void read(const client_ptr& one) {
    one->socket.async_read_some(asio::buffer(one->received), [this, one](error_code fault, std::size_t count) {
      if (fault || !one->socket.is_open())
        return close(one);
      if (one->bytes.is_over())
        return read(one);
      one->bytes.receive({one->received.data(), count});
      proceed(one);
    });
  }

  void write(const client_ptr& one) {
    asio::async_write(one->socket, asio::buffer(one->sending), [this, one](error_code fault, std::size_t) {
      fault || !one->socket.is_open() ? close(one) : proceed(one);
    });
  }

  // -- requests ------------------------------------------------------------------------------------------------------

  /// Returns false if the request waits for the node instead.
  bool respond_at_once(const client_ptr& one, const request& what) {
    if (options_.handler) {
      respond(one, routes_.route_locally(what, one->address, options_.handler));
      return true;
    }
    // A certificate that is asked for only to find the operators gives no other right.
    const bool is_plain = one->bytes.is_plain();
    const caller from{one->address,
                      demands_certificates_ && one->bytes.has_certificate(),
                      demands_certificates_ && !is_plain && !one->bytes.has_certificate(),
                      options_.other_hosts_need_tls && is_plain,
                      is_plain,
                      one->bytes.uris()};
    auto target = routes_.route(what, from);
    auto* wanted = std::get_if<resp::report_request>(&target);
    if (const auto* ready = std::get_if<response>(&target)) {
      if (ready->status == 401 && what.method == "POST")
        warn("event=login_failed", *one, "");
      respond(one, *ready);
    } else if (!send_) {
      const auto subject = wanted != nullptr ? wanted->subject : resp::report_subject::status;
      respond(one, routes_.response_for(subject, report_while_starting(subject, is_disk_full_)));
    } else if (wanted == nullptr) {
      begin_call(one, std::get<admin_call>(std::move(target)), what.path);
    } else {
      one->waiting = open_request{std::move(*wanted), real_clock::now()};
      set_deadline(one, report_deadline);
      order_soon();
    }
    return !one->waiting && one->worker == nullptr;
  }

  void respond(const client_ptr& one, const response& what) {
    one->bytes.respond(what);
    one->served_at = real_clock::now();
    set_deadline(one, transfer_deadline);
  }

  void finish(const client_ptr& one, resp::report made) {
    if (made.outcome == resp::report::wrong_password)
      warn("event=login_failed", *one, ""); // The line omits the user's name: people type passwords there.
    const auto subject = std::exchange(one->waiting, std::nullopt)->wanted.subject;
    respond(one, routes_.response_for(subject, std::move(made)));
    proceed(one);
  }

  void warn(const std::string& event, const client& about, const std::string& details) {
    if (const auto times = throttle_.times(event + about.address.host, real_clock::now()); times > 0)
      logs().warn("{} addr={} times={}{}", event, to_string(about.address), times, details);
  }

  // -- an operator's calls -------------------------------------------------------------------------------------------

  void begin_call(const client_ptr& one, admin_call call, const std::string& path) {
    auto verb = lower_case(call.words.front());
    if (std::ranges::count(workers_, verb, &admin_worker::verb) >= most_admin_calls || workers_.size() >= most_workers)
      return respond(one, text_response(503, "this node has too many such calls under way; try again"));
    try {
      one->worker = &workers_.emplace_back(std::move(verb));
    } catch (const std::exception& failure) {
      return respond(one, text_response(503, std::string{"this node cannot start a thread: "} + failure.what()));
    }
    logs().info("event=admin user={} addr={} allowed=true command={}", in_log_quotes(call.user),
                to_string(one->address), in_log_quotes(path.substr(admin_path.size(), 400)));
    work_for(one, [this, call = std::move(call)](admin_worker& own) -> call_step {
      admin_reply reply;
      try {
        reply = execute_(call);
      } catch (...) {
        reply.head = text_response(status_not_done, words_of_exception());
      }
      own.body = std::move(reply.body);
      return [this, head = std::move(reply.head)](const client_ptr& to) {
        respond(to, head);
        return !head.is_chunked;
      };
    });
  }

  void fetch_piece(const client_ptr& one) {
    work_for(one, [this](admin_worker& own) -> call_step {
      std::string bytes;
      bool is_last = true;
      try {
        const auto piece = own.body->next_chunk();
        own.checksum = crc32c(piece, own.checksum);
        bytes = piece.empty() ? last_chunk_form(own.checksum) : chunk_form(piece);
        is_last = piece.empty();
      } catch (...) {
        bytes = failed_chunk_form(words_of_exception());
      }
      return [this, bytes = std::move(bytes), is_last](const client_ptr& to) {
        to->bytes.go_on(bytes, is_last);
        set_deadline(to, piece_deadline);
        return is_last;
      };
    });
  }

  /// Executes `job` on the client's worker, and then its result here. The node may take any time for it.
  void work_for(const client_ptr& one, std::function<call_step(admin_worker&)> job) {
    one->timer.expires_at(real_clock::time_point::max());
    asio::post(one->worker->thread,
               [this, to = std::weak_ptr{one}, &own = *one->worker, job = std::move(job), label = log_scope::label()] {
                 const log_scope scope{label};
                 asio::post(context_, [this, to, step = job(own)] {
                   const auto same = to.lock();
                   if (!same || same->worker == nullptr) // It was closed meanwhile.
                     return;
                   if (step(same))
                     release_worker(*same);
                   proceed(same);
                 });
               });
  }

  /// The worker is joined only after its last job, so that this thread never waits for the node.
  void release_worker(client& one) {
    if (auto* own = std::exchange(one.worker, nullptr))
      asio::post(own->thread, [this, own] {
        own->body.reset();
        asio::post(context_, [this, own] { workers_.remove_if([own](const auto& each) { return &each == own; }); });
      });
  }

  // -- orders to the node --------------------------------------------------------------------------------------------

  void order_soon() {
    if (std::exchange(is_ordering_, true))
      return;
    order_timer_.expires_at(next_order_at_);
    order_timer_.async_wait([this](error_code) { order(); });
  }

  void order() {
    resp::report_order next;
    for (const auto& each : clients_)
      if (each->waiting) {
        each->waiting->is_ordered = true;
        next.requests.push_back(each->waiting->wanted);
        ordered_.push_back(each);
      }
    is_ordering_ = !ordered_.empty();
    if (!is_ordering_)
      return;
    next.reply = [weak = weak_from_this()](std::vector<resp::report> reports) {
      if (const auto self = weak.lock())
        asio::post(self->context_, [to = self.get(), all = std::move(reports)]() mutable { to->receive(all); });
    };
    send_(std::move(next));
  }

  void receive(std::vector<resp::report>& reports) {
    const auto now = real_clock::now();
    const auto ordered = std::exchange(ordered_, {});
    for (std::size_t i = 0; i < ordered.size(); ++i) {
      auto& waiting = ordered[i]->waiting;
      if (!waiting || !std::exchange(waiting->is_ordered, false)) // That request has timed out, or its client is gone.
        continue;
      if (reports[i].outcome != resp::report::undecided || now >= waiting->since + readiness_timeout)
        finish(ordered[i], std::move(reports[i]));
    }
    is_ordering_ = false;
    next_order_at_ = now + between_orders;
    order_soon();
  }

  asio::io_context context_{1};
  service_options options_;
  routes routes_;
  bool demands_certificates_;
  bool is_disk_full_ = false;
  std::list<tcp::acceptor> acceptors_;
  std::vector<client_ptr> clients_;
  std::function<void(resp::report_order)> send_;
  admin_handler execute_; ///< Set before the first worker starts, and constant from then on.
  std::list<admin_worker> workers_;
  asio::steady_timer order_timer_{context_};
  real_clock::time_point next_order_at_;
  bool is_ordering_ = false;        ///< An order is due, or under way.
  std::vector<client_ptr> ordered_; ///< The clients of the order that is under way.
  log_throttle throttle_;
};

service::service(service_options options) {
  const auto opened = listen_on(options.listen);
  if (!opened)
    throw listen_error{options.setting + ": " + opened.error()};
  bound_ = {options.listen.host, opened->port};
  loop_ = std::make_shared<loop>(std::move(options), opened->sockets);
  thread_ = std::thread{[this, label = log_scope::label()] {
    const log_scope scope{label};
    loop_->context().run();
  }};
  ::pthread_setname_np(thread_.native_handle(), "troupe.http");
}

void service::stop() {
  if (!thread_.joinable())
    return;
  loop_->context().stop();
  thread_.join();
  loop_->close_all();
}

void service::attach(std::function<void(resp::report_order)> send, admin_handler execute) {
  asio::post(loop_->context(),
             [this, send = std::move(send), execute = std::move(execute)] { loop_->attach(send, execute); });
}

void service::report_full_disk() {
  asio::post(loop_->context(), [this] { loop_->report_full_disk(); });
}

void service::renew(tls::shared_credentials credentials) {
  asio::post(loop_->context(), [this, credentials = std::move(credentials)] { loop_->renew(credentials); });
}

} // namespace troupe::http
