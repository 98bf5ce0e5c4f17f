// The page sends `POST /play?RUN KNOWN VERB ...`, percent-encoded. It has KNOWN frames of the run with the number RUN.
// Times are in nanoseconds. Each reply has the frames that the page lacks.
//
//     show | open LESSON [bug] | back RUN | rewind LINES TIME | run TIME | step | act WORDS | save
//
// `back` returns to a run with the student's own actions that another has replaced. Each reply lists those as `kept`.
// `recording LESSON` returns the recorded run with that lesson's bug, and changes nothing.
#include "app/cli/play/play_command.hpp"

#include "actors/logging.hpp"
#include "actors/tls/secrets.hpp"
#include "app/cli/play/lessons.hpp"
#include "app/cli/play/session.hpp"
#include "app/cli/play/static_page.hpp"
#include "app/cli/stop_signals.hpp"
#include "app/http/service.hpp"
#include "stage/page/page.hpp"

#include <spawn.h>
#include <unistd.h>

#include <charconv>
#include <csignal>
#include <deque>
#include <iostream>
#include <map>
#include <random>
#include <sstream>

namespace troupe::playing {

namespace {

std::string percent_decoded(std::string_view query) {
  std::string text;
  for (std::size_t i = 0; i < query.size(); ++i) {
    auto byte = static_cast<unsigned char>(query[i]);
    if (byte == '%' && i + 2 < query.size()) {
      std::from_chars(&query[i + 1], &query[i + 1] + 2, byte, 16);
      i += 2;
    }
    text += static_cast<char>(byte);
  }
  return text;
}

class play_server {
public:
  /// It begins with the first of `lessons`.
  explicit play_server(std::vector<lesson> lessons) : lessons_{std::move(lessons)} {
    std::random_device dice;
    token_ = to_string(draw_uuid(dice));
  }

  /// Only this page knows the token: no other origin can read it.
  [[nodiscard]] std::string page() const {
    constexpr std::string_view place = R"(id="token">)";
    std::string html{live_page()};
    return html.insert(html.find(place) + place.size(), token_);
  }

  http::response respond(const http::request& what) {
    if (what.path != "/play" || what.method != "POST")
      return http::text_response(404, "there is no such page; troupe play serves /");
    if (!tls::is_same_hash(tls::hash_of(what.authorization), tls::hash_of("Bearer " + token_)))
      return http::text_response(403, "only the page of this troupe play may act; load it again");
    std::istringstream words{percent_decoded(what.query)};
    std::uint64_t run = 0;
    std::size_t known = 0;
    std::string verb;
    if (!(words >> run >> known >> verb))
      return http::text_response(400, "the request is malformed");
    if (std::size_t number = 0; verb == "recording")
      return words >> number && number < lessons_.size() && !lessons_[number].recording.empty()
          ? http::response{200, std::string{lessons_[number].recording}, "application/json"}
          : http::text_response(404, "there is no such recording");
    if (!session_)
      open({lessons_.front().story});
    auto reply = nlohmann::json::object();
    const bool is_current = run == present_.number && known == session_->frames().size() && session_->is_loaded();
    if (verb == "open" || verb == "back" || is_current)
      execute(verb, words, reply);
    else if (verb != "show")
      reply["error"] = "Another tab has changed the run.";
    for (const auto until = instant::clock::now() + std::chrono::milliseconds{80};
         !session_->is_loaded() && instant::clock::now() < until;)
      session_->load();
    return describe(std::move(reply), run == present_.number ? std::min(known, session_->frames().size()) : 0);
  }

private:
  static constexpr std::size_t most_kept_runs = 20;

  /// All that a replay needs.
  struct stored_run {
    scenario story;
    std::size_t lesson = 0;
    bool has_bug = false;
    std::map<std::size_t, std::string> own_lines = {}; ///< The student's actions, by their place among the lines.
    std::uint64_t number = 0;
  };

  /// Keeps the present run if the student has acted in it, unless `next` has all those actions too.
  void open(stored_run next, bool has_all_actions = false) {
    if (!present_.own_lines.empty() && !has_all_actions) {
      kept_.push_front(present_);
      kept_.resize(std::min(kept_.size(), most_kept_runs));
      if (session_->is_loaded())
        kept_.front().story = session_->up_to(session_->lines().size(), session_->now());
    }
    session_.reset();
    session_ = std::make_unique<session>(next.story, next.has_bug);
    next.number = present_.number + 1;
    present_ = std::move(next);
  }

  std::string act(const std::string& words) {
    const auto position = session_->lines().size();
    auto wrong = session_->act(words);
    if (session_->lines().size() > position)
      present_.own_lines[position] = session_->lines().back().words;
    return wrong;
  }

  void rewind(std::size_t lines, duration time) {
    stored_run next{session_->branch_at(lines, time), present_.lesson, present_.has_bug, present_.own_lines};
    const auto dropped = std::erase_if(next.own_lines, [lines](const auto& each) { return each.first >= lines; });
    open(std::move(next), dropped == 0);
  }

  std::string go_back(std::uint64_t number) {
    const auto found = std::ranges::find(kept_, number, &stored_run::number);
    if (found == kept_.end())
      return "Another tab has already gone back to that run.";
    auto next = std::move(*found);
    kept_.erase(found);
    open(std::move(next));
    return {};
  }

  void execute(const std::string& verb, std::istream& words, nlohmann::json& reply) {
    std::size_t number = 0;
    std::int64_t time = 0;
    if (std::string rest; verb == "act" && std::getline(words, rest, '\0'))
      reply["error"] = act(rest);
    else if (verb == "open" && words >> number && number < lessons_.size())
      open({lessons_[number].story, number, words >> rest && rest == "bug" && lessons_[number].has_live_bug()});
    else if (verb == "back" && words >> number)
      reply["error"] = go_back(number);
    else if (verb == "rewind" && words >> number >> time)
      rewind(number, duration{time});
    else if (verb == "run" && words >> time)
      session_->run_to(duration{time});
    else if (verb == "step")
      session_->step();
    else if (verb == "save")
      reply["saved"] = session_->save();
    else if (verb != "show")
      reply["error"] = "The request is malformed.";
  }

  http::response describe(nlohmann::json reply, std::size_t known) {
    auto kept = nlohmann::json::array();
    for (const auto& each : kept_)
      kept.push_back({{"run", each.number},
                      {"lesson", each.lesson},
                      {"actions", each.own_lines.size()},
                      {"last", each.own_lines.rbegin()->second}});
    reply.update({{"run", present_.number},
                  {"lesson", present_.lesson},
                  {"isOwn", !present_.own_lines.empty()},
                  {"kept", kept}});
    if (!session_->is_loaded())
      reply["progress"] = session_->progress();
    if (known == 0)
      reply["lessons"] = describe_lessons(lessons_);
    return {200, session_->describe(std::move(reply), known), "application/json"};
  }

  std::vector<lesson> lessons_;
  std::string token_;
  std::unique_ptr<session> session_;
  stored_run present_;          ///< Its `story` is what `session_` began with.
  std::deque<stored_run> kept_; ///< The newest first.
};

/// The browser outlives this program, and gets neither its blocked signals nor its Ctrl-C.
void open_browser(std::string address) {
  if (std::getenv("DISPLAY") == nullptr && std::getenv("WAYLAND_DISPLAY") == nullptr)
    return;
  posix_spawnattr_t how;
  sigset_t none;
  ::sigemptyset(&none);
  ::posix_spawnattr_init(&how);
  ::posix_spawnattr_setsigmask(&how, &none);
  ::posix_spawnattr_setflags(&how, POSIX_SPAWN_SETSID | POSIX_SPAWN_SETSIGMASK);
  std::string program = "xdg-open";
  const std::array<char*, 3> arguments{program.data(), address.data(), nullptr};
  if (pid_t child = 0; ::posix_spawnp(&child, program.c_str(), nullptr, &how, arguments.data(), environ) != 0)
    std::cerr << "troupe play: cannot run xdg-open; open the address yourself\n";
  ::posix_spawnattr_destroy(&how);
}

} // namespace

} // namespace troupe::playing

troupe::exit_code troupe::run_play(const play_settings& settings) try {
  using namespace playing;
  auto lessons = read_lessons(settings.scenario);
  logs().set_level(spdlog::level::off);
  if (!settings.export_directory.empty()) {
    const auto page = export_lessons(std::move(lessons), settings.export_directory);
    std::cout << "Wrote " << page.string() << ". Open it in a browser, or copy it to any web server.\n";
    return exit_code::ok;
  }
  stop_signals signals;
  play_server server{std::move(lessons)};
  http::service_options options;
  options.listen = {"127.0.0.1", static_cast<std::uint16_t>(settings.port)};
  options.page = server.page();
  options.setting = "--port";
  options.handler = [&server](const http::request& what) { return server.respond(what); };
  const http::service web{std::move(options)};
  const auto address = "http://" + to_string(web.bound()) + '/';
  std::cout << "Open " << address << " in a browser. Ctrl-C ends it." << std::endl;
  if (!settings.has_no_browser)
    open_browser(address);
  signals.wait();
  signals.let_go();
  return exit_code::ok;
} catch (const std::exception& failure) {
  std::cerr << "troupe play: " << failure.what() << '\n';
  return dynamic_cast<const std::invalid_argument*>(&failure) != nullptr ? exit_code::usage : exit_code::failed;
}
