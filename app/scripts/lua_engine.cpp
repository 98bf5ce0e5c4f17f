#include "app/scripts/lua_engine.hpp"

#include "app/commands/rdb/dump_values.hpp"
#include "app/commands/rdb/rdb_marks.hpp"
#include "app/commands/subcommands.hpp"
#include "app/scripts/script_commands.hpp"
#include "app/scripts/shebang.hpp"
#include "messages/features.hpp"
#include "troupe/evaluation_watch.hpp"

#include <algorithm>
#include <ctime>
#include <map>
#include <new>
#include <set>
#include <thread>

namespace troupe::scripts {

namespace {

constexpr std::string_view no_such_script = "NOSCRIPT No matching script. Please use EVAL.";
constexpr std::string_view not_repeated = "TRYAGAIN the leader was lost during the first call of this script, so it is "
                                          "not repeated unasked; nothing was done";

std::string bulk_reply(std::string_view text) {
  std::string whole;
  reply::append_bulk(whole, text);
  return whole;
}

/// Returns the code of each library in what FUNCTION DUMP gave.
std::vector<std::string> libraries_in(std::string_view payload) {
  std::vector<std::string> all;
  for (commands::dump::reader from{commands::dump::body_of(payload, true), commands::dump::origin::merge};
       !from.rest().empty();) {
    if (from.byte() != static_cast<std::uint8_t>(commands::rdb_mark::functions))
      commands::call::refuse("ERR given type is not a function");
    all.push_back(from.string());
  }
  return all;
}

const kv::script_library::function& function_in(const kv::script_library& library, std::string_view name) {
  const auto lower = lower_case(name);
  return *std::ranges::find_if(library.functions, [&](const auto& each) { return is_word(each.name, lower); });
}

/// A shard has no code. Its catalog holds only the digests of scripts and libraries that have completed there.
bool has_function_completed(const kv::script_library& library, std::string_view name, const kv::script_catalog& own,
                            bool is_shard) {
  return function_in(library, name).has_completed || (is_shard && own.has_completed(library.digest));
}

/// One command that needs Lua.
class lua_command {
public:
  lua_command(commands::call& c, commands::script_request& request, interpreter& lua, script_commands& host,
              std::uint64_t cache_bytes)
      : c_{c}, request_{request}, lua_{lua}, host_{host}, cache_bytes_{cache_bytes} {}

  std::string run() {
    if (c_.is(0, "script"))
      return load_script();
    if (c_.is(0, "function"))
      return c_.is(1, "load") ? load_library() : restore_libraries();
    const auto name = lower_case(c_[0]);
    is_read_only_ = name.ends_with("_ro");
    return name.starts_with("fcall") ? call_function() : run_script(name.starts_with("evalsha"));
  }

private:
  enum class conflicts : std::uint8_t { refuse, replace, flush };

  [[nodiscard]] invocation invocation_with(std::int64_t keys) const {
    if (keys > static_cast<std::int64_t>(c_.size()) - 3)
      commands::call::refuse("ERR Number of keys can't be greater than number of args");
    if (keys < 0)
      commands::call::refuse("ERR Number of keys can't be negative");
    const auto count = static_cast<std::size_t>(keys);
    return {c_.arguments.subspan(3, count), c_.arguments.subspan(3 + count), c_.reply.resp3(),
            is_long_level_ ? request_.most_bytes : std::min(request_.most_bytes, kv::max_answer_bytes),
            static_cast<std::uint32_t>(draw_seed(c_, request_))};
  }

  /// A script that has crashed one leader must spare the next. One that has ever completed is trusted.
  void refuse_if_suspect(bool has_completed) const {
    if (request_.limits.is_resent && !has_completed)
      throw script_stopped{std::string{not_repeated}};
  }

  void compile(const lua_code& script) {
    request_.last_script = script.digest;
    host_.rest(); // The time for a long source is in proportion to it.
    const auto error = lua_.compile(script, host_);
    host_.pulse();
    if (!error.empty())
      commands::call::refuse(error);
  }

  /// Returns false if the cache has no room for the script.
  bool cache(const lua_code& script, kv::source_origin origin) {
    if (request_.attached != nullptr)
      return true;
    if (catalog_.source(script.digest)) {
      if (origin == kv::source_origin::script_load && catalog_.is_evictable(script.digest))
        request_.effects.cache_source(script.digest, {}, origin, cache_bytes_);
      return true;
    }
    const auto room = origin == kv::source_origin::eval
        ? std::min(cache_bytes_, catalog_.loaded_bytes() + request_.cache_bytes + script.source.size())
        : cache_bytes_;
    const bool has_room = is_long_level_ ? catalog_.has_room(script.source.size(), room)
                                         : catalog_.source_bytes() + script.source.size() <= cache_bytes_;
    if (has_room && is_long_level_)
      request_.effects.cache_source(script.digest, script.source, origin, room);
    else if (has_room)
      request_.effects.add_source(script.digest, script.source);
    return has_room;
  }

  /// A shard's marks reach group 0 with its answer: see app/store/shard_scripts.hpp.
  [[nodiscard]] bool can_mark_in_root() const { return request_.attached == nullptr || is_long_level_; }

  /// A shard remembers about a thousand digests, for the requests that were sent before group 0 had the mark.
  void mark_completed_in_shard(std::string_view digest) {
    constexpr std::size_t most_marks = 1000;
    constexpr std::uint64_t room = std::uint64_t{128} << 10;
    if (is_long_level_)
      request_.effects.cache_source(digest, {}, kv::source_origin::eval, room);
    else if (c_.all.scripts().source_count() < most_marks)
      request_.effects.add_source(digest, {});
    else
      return;
    request_.effects.mark_script_completed(digest);
  }

  std::string run_script(bool by_digest) {
    if (by_digest && c_[1].size() != kv::digest_bytes)
      commands::call::refuse(no_such_script);
    const auto with = invocation_with(c_.integer(2));
    const auto digest = by_digest ? lower_case(c_[1]) : digest_of(c_[1]);
    const auto source = by_digest ? catalog_.source(digest) : c_[1];
    if (!source) {
      request_.is_refused = true;
      commands::call::refuse(no_such_script);
    }
    const lua_code script{digest, *source};
    const auto flags = flags_of_script(script.source);
    const bool is_marked = catalog_.has_completed(digest);
    const bool has_completed = is_marked || c_.all.scripts().has_completed(digest);
    refuse_if_suspect(has_completed);
    compile(script);
    const bool is_cached = by_digest || cache(script, kv::source_origin::eval);
    host_.begin(flags, is_read_only_, with.keys);
    auto reply = lua_.run(script, with, host_);
    if (request_.attached != nullptr && !has_completed)
      mark_completed_in_shard(digest);
    else if (is_cached && !is_marked && can_mark_in_root())
      request_.effects.mark_script_completed(digest);
    return reply;
  }

  std::string load_script() {
    const auto digest = digest_of(c_[2]);
    static_cast<void>(flags_of_script(c_[2]));
    constexpr std::uint64_t unguarded_bytes = std::uint64_t{4} << 20; // A full node still loads a script that deletes.
    if (catalog_.loaded_bytes() + c_[2].size() > unguarded_bytes
        && (!catalog_.source(digest) || catalog_.is_evictable(digest)) && !request_.memory.can_keep(c_[2].size()))
      throw script_stopped{std::string{commands::script_lacks_memory}};
    compile({digest, c_[2]});
    if (!cache({digest, c_[2]}, kv::source_origin::script_load))
      commands::call::refuse_at_limit(
          "ERR the cached scripts would exceed 64 MiB; use EVAL, or make room with SCRIPT FLUSH");
    return bulk_reply(digest);
  }

  std::string call_function() {
    const auto library = catalog_.library_of(c_[1]);
    if (!library)
      commands::call::refuse("ERR Function not found");
    const auto with = invocation_with(c_.integer(2, "ERR Bad number of keys provided"));
    const auto* function = &function_in(*library, c_[1]);
    const bool has_completed = has_function_completed(*library, c_[1], c_.all.scripts(), request_.attached != nullptr);
    request_.last_script = function->name;
    refuse_if_suspect(has_completed);
    host_.name_function(function->name);
    host_.begin(function->flags, is_read_only_, with.keys);
    auto reply = lua_.call({library->digest, library->code}, function->name, with, host_);
    if (request_.attached != nullptr && !has_completed)
      mark_completed_in_shard(library->digest);
    if (!function->has_completed && can_mark_in_root())
      request_.effects.mark_function_completed(function->name);
    return reply;
  }

  std::string load_library() {
    for (std::size_t i = 2; i + 1 < c_.size(); ++i)
      if (!c_.is(i, "replace"))
        commands::refuse_naming({"ERR Unknown option given: ", c_[i]});
    const auto name = name_of_library(c_.arguments.back());
    add_libraries({std::string{c_.arguments.back()}}, c_.size() > 3 ? conflicts::replace : conflicts::refuse);
    return bulk_reply(name);
  }

  std::string restore_libraries() {
    if (c_.size() > 4)
      commands::refuse_options(c_, "FUNCTION");
    const auto policy = c_.size() == 4 ? lower_case(c_[3]) : "append";
    if (policy != "append" && policy != "replace" && policy != "flush")
      commands::call::refuse("ERR Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE.");
    add_libraries(libraries_in(c_[2]),
                  policy == "append"        ? conflicts::refuse
                      : policy == "replace" ? conflicts::replace
                                            : conflicts::flush);
    return std::string{reply::ok};
  }

  /// Runs a library's code, and returns its row.
  std::string row_of(std::string_view name, std::string_view code) {
    const auto digest = digest_of(code);
    const auto loaded = catalog_.library(name);
    request_.last_script = name;
    refuse_if_suspect(loaded && loaded->digest == digest);
    std::vector<registered_function> functions;
    if (const auto error = lua_.load({digest, code}, functions, host_); !error.empty())
      commands::call::refuse(error);
    if (functions.empty())
      commands::call::refuse("ERR No functions registered");
    kv::script_library made{name, digest, code};
    for (const auto& each : functions)
      made.functions.push_back({each.name, each.flags, each.description});
    return made.encode();
  }

  /// Adds all of them, or none.
  void add_libraries(const std::vector<std::string>& codes, conflicts policy) {
    std::map<std::string, std::string, std::less<>> rows; // By name.
    auto bytes = policy == conflicts::flush ? 0 : catalog_.library_bytes();
    for (const auto& code : codes) {
      const auto name = name_of_library(code);
      const bool is_in_catalog = policy == conflicts::refuse && catalog_.library(name);
      if (is_in_catalog && request_.accepts_repeats && catalog_.library(name)->code == code)
        continue;
      if (is_in_catalog && c_.is(1, "restore"))
        commands::call::refuse("ERR Library " + name + " already exists");
      if (is_in_catalog || rows.contains(name))
        commands::call::refuse("ERR Library '" + name + "' already exists");
      bytes += rows.emplace(name, row_of(name, code)).first->second.size();
      if (bytes > kv::script_catalog::most_bytes)
        commands::call::refuse_at_limit("ERR the libraries would exceed 64 MiB; make room with FUNCTION DELETE");
    }
    std::set<std::string> names;
    for (const auto& [name, row] : rows)
      for (const auto library = kv::script_library::decode(row); const auto& each : library->functions) {
        const auto owner = policy == conflicts::flush ? std::nullopt : catalog_.library_of(each.name);
        if (!names.insert(lower_case(each.name)).second || (owner && !rows.contains(owner->name)))
          commands::refuse_naming({"ERR Function ", each.name, " already exists"});
      }
    std::vector<std::string> replaced;
    if (policy != conflicts::refuse)
      for (const auto& each : catalog_.libraries())
        if (policy == conflicts::flush || rows.contains(each.name))
          replaced.emplace_back(each.name);
    for (const auto& each : replaced)
      request_.effects.erase_library(each);
    for (const auto& [name, row] : rows)
      request_.effects.add_library(row);
  }

  commands::call& c_;
  commands::script_request& request_;
  interpreter& lua_;
  script_commands& host_;
  std::uint64_t cache_bytes_;
  bool is_long_level_ = has_feature(c_.all.context().level, feature::long_scripts);
  const kv::script_catalog& catalog_ = request_.attached != nullptr ? request_.attached->catalog : c_.all.scripts();
  bool is_read_only_ = false;
};

class lua_engine final : public commands::script_engine {
public:
  lua_engine(const commands::command_table& table, engine_options options)
      : table_{table}, options_{std::move(options)} {}

  std::string run(commands::call& c, commands::script_request& request) override {
    if (!request.times) {
      const auto now = options_.clock();
      request.times = {now, options_.processor_time ? processor_time_at(now) : duration{}, now + request.limits.time};
    }
    auto& user = user_of(request);
    script_commands host{table_, options_, *user.may, c, request};
    auto* watch = request.limits.watch;
    if (watch != nullptr)
      watch->begin();
    std::string reply;
    auto stopped = host.why_to_stop(); // Earlier scripts may have used the time.
    try {
      if (const auto version = redis_version_at(c.all.context().level); !user.lua || user.version < version.number) {
        user.lua = std::make_unique<interpreter>(version);
        user.version = version.number;
      }
      if (stopped.empty())
        reply = lua_command{c, request, *user.lua, host, options_.cache_bytes}.run();
    } catch (const commands::refused& why) {
      reply::append_error(reply, why.text);
      if (why.is_limit)
        c.all.context().passed = kv::passed_limit::other;
    } catch (const script_stopped& why) {
      stopped = why.error;
    } catch (const std::bad_alloc&) {
      user.lua.reset();
      stopped = commands::script_lacks_memory;
    }
    if (watch != nullptr && watch->end())
      stopped = script_killed;
    if (user.lua && !user.lua->is_reusable())
      user.lua.reset();
    trim(request.cache_bytes);
    request.times->taken = options_.clock() - request.times->began;
    if (!stopped.empty())
      throw commands::script_aborted{stopped, stopped != script_killed && stopped != not_repeated};
    return reply;
  }

  bool is_first_call(command_words arguments, const kv::script_catalog& own,
                     const commands::script_attachment* attached) override {
    const auto* row = table_.find(arguments);
    if (row == nullptr || !row->has(commands::evaluated) || !row->takes(arguments.size()))
      return false;
    const auto& code = attached != nullptr ? attached->catalog : own;
    const auto is_new = [&](std::string_view digest) {
      return !own.has_completed(digest) && !code.has_completed(digest);
    };
    if (row->name.starts_with("fcall")) {
      const auto library = code.library_of(arguments[1]);
      return library && !has_function_completed(*library, arguments[1], own, attached != nullptr);
    }
    if (row->name.starts_with("evalsha")) {
      const auto digest = lower_case(arguments[1].substr(0, kv::digest_bytes + 1));
      return is_new(digest) && code.source(digest);
    }
    return row->name.starts_with("eval") ? is_new(digest_of(arguments[1])) : row->name != "script|load";
  }

  void report_limit(const commands::script_request& request, std::string_view error) override {
    if (options_.on_limit)
      options_.on_limit(request.user, request.last_script, error);
  }

  void trim(std::uint64_t most_bytes) override {
    const auto bytes_of = [](const auto& user) { return user.second.lua ? user.second.lua->bytes() : 0; };
    std::uint64_t sum = 0;
    for (const auto& each : users_)
      sum += bytes_of(each);
    while (sum > most_bytes) {
      auto& largest = *std::ranges::max_element(users_, {}, bytes_of);
      sum -= bytes_of(largest);
      largest.second.lua.reset();
    }
  }

private:
  /// Each user has a Lua state of its own, so that none can leave anything for another.
  struct user_state {
    users::shared_table table; ///< That `may` was made from.
    std::string rules;         ///< Likewise, of an attachment.
    std::optional<resp::permissions> may;
    std::unique_ptr<interpreter> lua;
    int version = 0; ///< The one that `lua` reports.
  };

  struct processor_reading {
    std::thread::id thread;
    instant at;
    duration used{};
  };

  /// Reading the processor time takes a system call, so scripts in quick succession share one reading.
  /// The result is at most a millisecond high, in the script's favour.
  duration processor_time_at(instant now) {
    constexpr duration most_age = std::chrono::milliseconds{1};
    if (const auto thread = std::this_thread::get_id(); thread != reading_.thread || now - reading_.at >= most_age)
      reading_ = {thread, now, options_.processor_time()};
    return reading_.used + (now - reading_.at);
  }

  user_state& user_of(const commands::script_request& request) {
    constexpr std::size_t most_users = 16;
    auto found = users_.find(request.user);
    if (found == users_.end()) {
      if (users_.size() == most_users)
        users_.erase(std::next(users_.begin(), static_cast<std::ptrdiff_t>(++evictions_ % most_users)));
      found = users_.emplace(request.user, user_state{}).first;
    }
    auto& user = found->second;
    if (const auto* attached = request.attached; attached != nullptr) {
      if (!user.may || user.table || user.rules != attached->rules) {
        user.table.reset();
        user.rules = attached->rules;
        user.may.emplace(table_, users::user_with(user.rules));
      }
    } else if (user.table != request.users) { // A user that was deleted meanwhile may run no command.
      user.table = request.users;
      user.may.emplace(table_, user.table->find(request.user).value_or(users::user{}));
    }
    return user;
  }

  const commands::command_table& table_;
  engine_options options_;
  std::map<std::string, user_state, std::less<>> users_;
  std::size_t evictions_ = 0;
  processor_reading reading_;
};

} // namespace

duration thread_processor_time() {
  timespec time{};
  static_cast<void>(::clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time));
  return std::chrono::seconds{time.tv_sec} + std::chrono::nanoseconds{time.tv_nsec};
}

std::shared_ptr<commands::script_engine> make_lua_engine(const commands::command_table& table, engine_options options) {
  return std::make_shared<lua_engine>(table, std::move(options));
}

} // namespace troupe::scripts
