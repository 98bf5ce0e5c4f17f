#include "app/cli/import/import_command.hpp"

#include "app/cli/backup/file_advice.hpp"
#include "app/cli/backup/given_up.hpp"
#include "app/cli/backup/mapped_file.hpp"
#include "app/cli/import/import_target.hpp"
#include "app/cli/import/replication_link.hpp"
#include "app/cli/import/source_commands.hpp"
#include "app/cli/import/source_replicas.hpp"
#include "app/cli/import/stream_decoder.hpp"
#include "app/cli/progress_line.hpp"
#include "app/cli/real_time.hpp"
#include "app/kv/command.hpp"

#include <unistd.h>

#include <csignal>
#include <deque>
#include <iostream>
#include <random>
#include <set>

namespace troupe::importing {

namespace {

using namespace std::chrono_literals;
using backup::given_up;

/// The source's writes count as stopped when none has arrived for so long.
constexpr duration quiet_span = 2s;

constexpr std::string_view how_to_resume =
    "The cluster stays read-only. Run troupe import again, without --flush, to resume";
constexpr std::string_view how_to_wait =
    "Nothing was changed. If another troupe import is running, let it catch up, and try again. Otherwise the import "
    "must begin again, with --flush";
constexpr std::string_view how_to_begin_again =
    "The import must begin again: run it with --flush. Until then, or until --abort, the cluster stays read-only";
constexpr std::string_view how_to_find_out =
    "Run troupe import again, without --flush: it resumes, or explains why it cannot";
constexpr std::string_view import_is_over = "The import has ended meanwhile, and the cluster takes writes";

/// An import may end at any moment, so a signal only adds the advice.
void stop_import_by_signal(int) {
  constexpr std::string_view words =
      "\ntroupe import: stopped by a signal. The cluster stays read-only, unless the import has ended. Run troupe "
      "import again, without --flush: it resumes, or explains why it cannot\n";
  [[maybe_unused]] const auto written = ::write(STDERR_FILENO, words.data(), words.size());
  ::_exit(static_cast<int>(exit_code::failed));
}

/// The reader's advice is for a saved file.
std::string advice_for_live_source(const std::string& words) {
  if (words.find(file_advice::slot_migration) != words.npos)
    return "the source is migrating slots, so a copy could lack keys; import while no slot moves";
  const auto end = std::min(words.find(file_advice::in_spare_copy), words.find(file_advice::in_source));
  return "the source's RDB file: " + words.substr(0, end) + (end == words.npos ? "" : " at the source");
}

/// One master of the source, and how far its stream is read.
struct followed_source {
  followed_source(std::size_t number, const import_settings& settings, const source_master& master,
                  replication_link::listener notify)
      : number{number}, link{settings, master, std::move(notify)} {}

  /// Returns the stream's next bytes, without those that an earlier run has applied.
  std::string take_stream() {
    auto bytes = link.stream().take();
    const auto applied = std::min(applied_bytes, bytes.size());
    applied_bytes -= applied;
    return bytes.erase(0, applied);
  }

  std::size_t number;
  replication_link link;
  source_position position;      ///< Behind the last step.
  std::size_t applied_bytes = 0; ///< Of the stream's front: an earlier run applied them while this one took over.
  bool is_streaming = false;
  instant stored_at{}; ///< When all its stores last got its position.
  std::optional<endpoint> sentinel_master;
  source_replicas replicas;
};

/// What the masters of the source report together.
struct source_report {
  std::optional<std::int64_t> offset;      ///< Their sum. Nothing if it proves nothing.
  std::string doubt = {};                  ///< Why there is no offset, as the rest of a sentence about the source.
  pause_state pause = pause_state::paused; ///< Of the least sure master. Only `--finish` checks it.
  std::string least_paused = {};           ///< That master's address.
};

/// Returns what `--finish` knows of the source's clients when it ends the import.
std::string verdict_on(const source_report& source) {
  if (source.pause == pause_state::paused)
    return "switching is safe while the source stays paused";
  return "the source " + source.least_paused
      + (source.pause == pause_state::hidden ? " cannot show whether its writes are paused"
                                             : " is not paused, but has no clients")
      + ", so check that its clients stay stopped; a later write is not copied";
}

class import_run {
public:
  explicit import_run(const import_settings& settings) : settings_{settings} {}

  exit_code play() try {
    target_.emplace(settings_);
    if (target_->state().is_ending) {
      target_->end();
      print("an earlier run has finished or aborted the import only in part; now " + to_string(settings_.at)
            + " takes all writes");
      if (settings_.aborts)
        return exit_code::ok;
      target_.emplace(settings_);
    }
    if (settings_.aborts)
      return abort_import();
    if (const auto& state = target_->state(); !state.is_following && state.keys > 0 && !settings_.flushes)
      refuse_keys();
    const auto& state = target_->state();
    const bool resumes = state.is_following && !settings_.flushes && (!state.positions.empty() || state.keys > 0);
    find_sources(resumes);
    resumes ? resume() : copy_keys();
    follow();
    warn_of_crossing();
    remedy_ = target_->limits().is_sharded ? how_to_find_out : remedy_;
    target_->end();
    print("finished: " + to_string(settings_.at) + " takes writes, and keys expire. Move the clients now");
    return exit_code::ok;
  } catch (const given_up& why) {
    return refuse(why.code, why.words, checked(remedy_));
  } catch (const backup::unreadable& wrong) {
    return refuse(exit_code::failed, advice_for_live_source(wrong.what()), checked(remedy_));
  } catch (const must_begin_again& why) {
    return refuse(exit_code::failed, why.words, checked(has_begun_ ? how_to_begin_again : how_to_wait));
  } catch (const superseded&) {
    return refuse(exit_code::failed, "another run of troupe import has taken over", "This one is no longer needed");
  }

private:
  exit_code refuse(exit_code code, const std::string& cause, std::string_view remedy) {
    progress_.clear();
    std::cerr << "troupe import: " << cause.substr(0, cause.find_last_not_of('.') + 1) << ". " << remedy << '\n';
    return code;
  }

  /// Returns `remedy`, unless it may be outdated. Another run may have finished, and --flush would then delete what
  /// clients have written.
  std::string_view checked(std::string_view remedy) {
    if (remedy != how_to_resume && remedy != how_to_wait && remedy != how_to_begin_again)
      return remedy;
    const auto is_following = target_->is_still_following();
    return !is_following ? how_to_find_out : *is_following ? remedy : import_is_over;
  }

  /// Only a first run mentions --flush. Behind an import, the keys are those that clients work with.
  [[noreturn]] void refuse_keys() const {
    const auto& state = target_->state();
    const auto at = to_string(settings_.at) + ": ";
    if (state.has_begun)
      throw given_up{exit_code::failed,
                     at + "the import is over: it was finished or aborted, and the cluster takes writes"};
    const auto cause =
        "the cluster has keys or functions already (" + std::to_string(state.keys) + "); import into an empty one";
    if (settings_.finishes)
      throw given_up{exit_code::failed, at + "no import is under way, and " + cause};
    throw given_up{exit_code::failed,
                   at + cause + ". If no client needs them, --flush deletes them once the source's file has arrived"};
  }

  void print(const std::string& line) {
    progress_.clear();
    std::cout << line << std::endl;
  }

  /// A terminal shows each line in place. A log gets one every ten seconds.
  void show(const std::string& line) {
    progress_.show(now(), line);
    if (is_terminal_ || now() - logged_at_ < 10s)
      return;
    logged_at_ = now();
    print(line);
  }

  void warn_of_crossing() {
    if (target_->crossing().how == slot_crossing::none)
      return;
    progress_.clear();
    std::cerr << "troupe import: warning: " << target_->crossing().warning() << '\n';
  }

  void note_begun(std::string_view remedy) {
    has_begun_ = true;
    remedy_ = remedy;
    std::signal(SIGINT, stop_import_by_signal);
    std::signal(SIGTERM, stop_import_by_signal);
  }

  exit_code abort_import() {
    const auto state = target_->state();
    if (!state.is_following)
      throw given_up{exit_code::failed, to_string(settings_.at) + ": no import is under way"};
    remedy_ = "Run it again";
    warn_of_crossing();
    target_->end();
    std::int64_t offset = 0;
    for (const auto& [name, each] : state.positions)
      offset += each.offset;
    print("aborted: " + to_string(settings_.at) + " takes writes, and keys expire. "
          + (!state.positions.empty() && state.failure.empty()
                 ? "It has the source's writes up to offset " + std::to_string(offset) + " or later"
                 : "Its copy of the source is incomplete"));
    return exit_code::ok;
  }

  void find_sources(bool resumes) {
    const auto notify = [this](const std::string& line) { print(line); };
    const auto masters = replication_link{settings_, {settings_.from}, notify}.find_masters();
    target_->follow(masters);
    if (masters.size() > 1)
      print("the source is a Redis Cluster of " + std::to_string(masters.size()) + " masters; offsets are their sums");
    for (const auto& each : masters) {
      auto& added = sources_.emplace_back(sources_.size(), settings_, each, notify);
      const auto status = recall_source(added, resumes);
      if (const auto& master = status.replica_of)
        print("the source is a replica: before the switch, pause its master " + in_plain(to_string(*master), 300)
              + ", and let the replica catch up");
      if (masters.size() == 1 && (!status.replica_of || (settings_.flushes && target_->state().is_following)))
        report_doubt(added.replicas.find_doubt({status.history}, settings_.source_access, notify));
    }
  }

  void report_doubt(const std::string& doubt) {
    if (!doubt.empty() && settings_.flushes)
      throw given_up{exit_code::failed, "--flush could delete the better copy: the source " + doubt};
    if (!doubt.empty())
      print("not safe to switch: the source " + doubt);
  }

  /// Returns the source's status, and takes over what earlier runs knew of its role and replicas.
  /// `--flush` may name another source, or a replica. But it must not forget a failover.
  source_status recall_source(followed_source& from, bool resumes) {
    const auto& state = target_->state();
    const auto& address = from.link.master().address;
    auto stored = state.unloaded ? std::vector{*state.unloaded} : target_->positions_of(from.number);
    if (!state.is_following)
      stored.clear();
    for (const auto& each : stored)
      if (each.is_of_master && (resumes || (!each.servers.empty() && each.servers.back() == address)))
        from.link.expect_master();
    auto status = from.link.require_status();
    bool is_known = stored.empty();
    for (auto& each : stored)
      if (std::erase(each.servers, address) > 0 || resumes || each.history == status.history
          || each.history == status.former_history) {
        from.replicas.add(each.servers);
        is_known = true;
      }
    if (!is_known) { // It may be the earlier source, restarted at another address.
      source_replicas earlier;
      earlier.note_master(
          {.history = stored.front().history, .former_history = {}, .replicas = stored.front().servers});
      if (const auto doubt = earlier.find_doubt({status.history, stored.front().history}, settings_.source_access,
                                                [](const std::string&) {});
          !doubt.empty())
        throw given_up{exit_code::failed,
                       "the earlier source " + doubt + ". To import another source, first run --abort"};
      if (earlier.has_met(status.history))
        from.replicas.add(stored.front().servers);
    }
    from.replicas.note_master(status);
    return status;
  }

  /// Only the position of a single master has space for its replicas. A Redis Cluster remembers them itself.
  [[nodiscard]] source_position position_at(const followed_source& from, std::int64_t offset, unsigned database) const {
    source_position position{from.link.history(), offset, database, from.link.needs_master()};
    if (sources_.size() == 1 && target_->limits().has_newer_commands && !from.replicas.all().empty()) {
      position.servers = from.replicas.all();
      position.servers.push_back(from.link.master().address);
    }
    return position;
  }

  [[nodiscard]] std::int64_t sum_of_offsets() const {
    std::int64_t sum = 0;
    for (const auto& each : sources_)
      sum += each.position.offset;
    return sum;
  }

  /// A master drops a replica that is silent, or falls far behind.
  void receive_streams() {
    for (auto& each : sources_)
      if (each.is_streaming)
        each.link.receive({});
  }

  /// Returns the position of an earlier run. Throws unless the source may be able to continue there.
  [[nodiscard]] source_position resumable_position(followed_source& from) const {
    const auto& state = target_->state();
    const auto source = from.link.require_status();
    const auto positions = target_->positions_of(from.number);
    const auto address = to_string(from.link.master().address);
    if (!state.failure.empty())
      throw must_begin_again{state.failure};
    if (!state.positions.empty() && !state.positions.contains(from.link.master().name()))
      throw must_begin_again{"the cluster has followed no master with the slots of " + address
                             + ": slots have moved, or it is another source"};
    if (positions.empty())
      throw must_begin_again{"an earlier run has not finished loading the RDB file, and a source sends it only once"};
    for (const auto& each : positions) {
      if (each.history != source.history && each.history != source.former_history)
        throw must_begin_again{address
                               + " is another source than the cluster has followed, or it has restarted; check --from"};
      if (each.history != source.history && each.offset >= source.former_end)
        throw must_begin_again{
            address + " was promoted or restarted, and lacks writes that the cluster has imported, or at least pings. "
            + "The cluster may hold their last copy, so first save it with troupe backup"};
    }
    return std::ranges::min(positions, {}, &source_position::offset);
  }

  /// Takes over only once the source has agreed to continue. An earlier run may hold writes that the source has
  /// dropped.
  void resume() {
    remedy_ = "Nothing was changed";
    for (auto& each : sources_) {
      each.link.resume(each.position = resumable_position(each));
      each.is_streaming = true;
    }
    note_begun(how_to_resume);
    target_->resume();
    if (!settings_.finishes)
      warn_of_crossing();
    for (auto& each : sources_) {
      const auto before = std::exchange(each.position, resumable_position(each));
      if (each.position.offset < before.offset)
        throw must_begin_again{"another run has begun anew meanwhile"};
      each.applied_bytes = static_cast<std::size_t>(each.position.offset - before.offset);
    }
  }

  /// Fetches, checks and loads the RDB files.
  void copy_keys() {
    std::deque<spool> files(sources_.size());
    std::uint64_t memory_bytes = 0;
    for (auto& each : sources_) {
      each.position.offset = each.link.fetch_rdb(files[each.number], [this](const std::string& line) {
        receive_streams();
        show(line);
      });
      each.is_streaming = true;
      memory_bytes = check_file(each, files[each.number], memory_bytes);
    }
    if (settings_.flushes)
      remedy_ = "The cluster may be empty and read-only. Run troupe import again, without --flush: it goes on, or "
                "explains why it cannot";
    else
      remedy_ = "The cluster may be read-only. Run troupe import again, or with --abort";
    target_->begin();
    note_begun(how_to_begin_again);
    if (const auto source = position_at(sources_.front(), 0, 0); source.is_of_master && !source.servers.empty())
      target_->note_unloaded(source);
    std::uint64_t keys = 0;
    for (auto& each : sources_)
      keys += load_file(each, files[each.number]);
    for (auto& each : sources_) {
      each.position = position_at(each, each.position.offset, each.position.database);
      target_->apply(each.number, {}, each.position, true);
    }
    remedy_ = how_to_resume;
    print("loaded " + std::to_string(keys) + (keys == 1 ? " key" : " keys") + " as of offset "
          + std::to_string(sum_of_offsets()) + "; following the source's writes");
  }

  /// Returns the number of keys.
  std::uint64_t load_file(followed_source& from, const spool& file) {
    import_step step;
    const auto loaded = walk_file(from, file, "loading", [&](imported_command command) {
      const bool is_tied = is_tied_to_previous(command.words);
      import_step next;
      next.add(std::move(command));
      if (step.writes > 0
          && !(is_tied ? step.may_join(next, target_->limits()) : step.has_room_for(next, target_->limits())))
        target_->load(std::exchange(step, {}));
      step.append(std::move(next));
    });
    for (const auto& each : loaded.libraries)
      step.add_function({"FUNCTION", "LOAD", "REPLACE", each});
    target_->load(std::move(step));
    from.position.database = loaded.stream_database;
    return loaded.keys;
  }

  struct file_contents {
    std::uint64_t keys = 0;
    std::uint64_t memory_bytes = 0;         ///< Their live bytes.
    std::optional<std::string> long_string; ///< Names a string that is longer than `kv::max_value_bytes`.
    std::vector<std::string> libraries;
    unsigned stream_database = 0;
  };

  /// Returns the memory for its keys, together with `bytes_before` for those of the earlier files.
  std::uint64_t check_file(const followed_source& from, const spool& file, std::uint64_t bytes_before) {
    const auto found = walk_file(from, file, "checking", [](const imported_command&) {});
    if (found.long_string && !target_->limits().has_newer_commands)
      throw given_up{exit_code::failed,
                     *found.long_string + " is a string of over 16 MiB, which SETBIT, APPEND and the like change only "
                         + "from feature level 3 on; first run troupe upgrade finish --at " + to_string(settings_.at)};
    const auto needed = bytes_before + found.memory_bytes;
    if (const auto room = target_->memory_budget(); room && needed > *room)
      throw given_up{exit_code::failed,
                     to_string(settings_.at) + ": the keys need " + size_in_words(needed) + ", and maxmemory leaves "
                         + size_in_words(*room) + "; raise it on every node"};
    return needed;
  }

  /// Calls `take(command)` for all commands that make the file's keys, and receives the stream meanwhile.
  /// Keys past their deadline are included: the stream may yet prolong them.
  template <class F>
  file_contents walk_file(const followed_source& source, const spool& received, const std::string& doing, F take) {
    const backup::mapped_file mapped{received.path()};
    if (!mapped.trouble().empty())
      throw backup::unreadable{mapped.trouble()};
    const auto file = mapped.bytes();
    std::random_device dice;
    backup::key_commands commands{target_->limits(), std::uint64_t{dice()} << 32 | dice()};
    backup::rdb_reader from{file};
    file_contents found;
    instant received_at{};
    while (const auto key = from.next()) {
      const auto slot = slot_of(key->name);
      if (!source.link.master().slots[slot])
        throw given_up{
            exit_code::failed,
            "the source " + to_string(source.link.master().address) + " has " + key->in_words()
                + " in a slot of another master; import while no slot moves, and see redis-cli --cluster fix"};
      const auto send = [&](backup::words command) {
        take(imported_command{key->database, std::move(command), slot});
        if (now() - received_at < 20ms)
          return;
        receive_streams();
        received_at = now();
        show(doing + ": " + std::to_string(found.keys) + " keys, " + size_in_words(from.read_bytes()) + " of "
             + size_in_words(file.size()));
      };
      const auto made = make_imported_key(commands, from, *key, send);
      found.keys += made.is_empty ? 0 : 1;
      found.memory_bytes += made.bytes;
      if (made.kind == kv::kind::string && made.length > kv::max_value_bytes)
        found.long_string = key->in_words();
    }
    static_cast<void>(from.finish());
    found.libraries = from.libraries();
    found.stream_database = from.stream_database();
    return found;
  }

  /// Applies the stream. Returns once the source's writes have stopped, and only with `--finish`.
  void follow() {
    std::deque<stream_decoder> decoders;
    for (const auto& each : sources_)
      decoders.emplace_back(each.position.offset, each.position.database, target_->limits(), each.link.master());
    written_at_ = now();
    instant compared_at{};
    for (bool is_busy = true;;) {
      const auto wait = std::exchange(is_busy, false) ? duration{} : sources_.size() == 1 ? 100ms : 2ms;
      for (auto& each : sources_)
        is_busy = advance(each, decoders[each.number], wait) || is_busy;
      if (now() - compared_at < 250ms)
        continue;
      if (compare_offsets(sum_of_offsets(), now() - written_at_ >= quiet_span))
        return;
      compared_at = now();
    }
  }

  /// Applies a master's next step, or reads on. Returns false if nothing has arrived within `wait`.
  bool advance(followed_source& from, stream_decoder& decoder, duration wait) {
    auto step = decoder.take();
    from.sentinel_master = decoder.sentinel_master();
    if (decoder.crossing().how > target_->crossing().how) {
      target_->note_crossing(decoder.crossing());
      warn_of_crossing();
    }
    from.link.receive(step || from.link.stream().size() > 0 ? duration{} : wait);
    if (!step && from.link.stream().size() > 0) {
      decoder.feed(from.take_stream());
      return true;
    }
    // That keeps the positions of idle stores within the backlog. An idle run also notices that another has taken over.
    const bool is_for_all = now() - from.stored_at >= 1s;
    if (!step && !is_for_all)
      return false;
    const auto writes = step ? step->writes : 0;
    from.position = position_at(from, decoder.offset(), decoder.database());
    target_->apply(from.number, std::move(step).value_or(import_step{}), from.position, is_for_all);
    from.link.acknowledge(decoder.offset());
    writes_ += writes;
    if (is_for_all)
      from.stored_at = now();
    if (writes > 0)
      written_at_ = now();
    return true;
  }

  /// Sentinel may know the source by another address. But a failover takes its replicas away, and promotes one.
  [[nodiscard]] static bool is_replaced_by(const endpoint& named, const followed_source& from,
                                           const source_status& status) {
    return named != from.link.master().address && !status.replica_of
        && (status.replicas.empty() || std::ranges::count(from.replicas.all(), named) > 0);
  }

  /// Returns the first doubt that a replica raises, or "".
  std::string ask_replicas() {
    std::set<std::string> followed;
    for (const auto& each : sources_)
      followed.insert(each.link.history());
    const auto notify = [this](const std::string& line) { print(line); };
    for (auto& each : sources_) {
      const auto began = now();
      if (each.link.needs_master())
        if (auto doubt = each.replicas.find_doubt(followed, settings_.source_access, notify); !doubt.empty())
          return doubt;
      if (now() - began >= 1s)
        receive_streams();
    }
    return "";
  }

  /// Asks every master for its role, its slots and its offset. Throws if one is no longer the master of those slots.
  source_report ask_masters(bool is_quiet) {
    source_report all{0};
    std::set<std::string> topologies;
    const auto doubt = is_quiet ? ask_replicas() : "";
    for (auto& each : sources_) {
      const auto its = each.link.status(settings_.finishes && is_quiet); // Last, so that its offset is fresh.
      if (its && its->has_lost_master)
        return {{}, "is a replica that has lost its master"};
      if (!its || !each.link.is_connected() || its->history != each.link.history())
        return {{}, "does not reply"};
      if (its->is_failing_over)
        return {{}, "is in a failover"};
      if (!each.replicas.note_master(*its) && is_quiet && doubt.empty())
        return {{}, "has just changed its replicas or its replication id"};
      if (const auto& named = each.sentinel_master; named && is_replaced_by(*named, each, *its))
        return {{}, "is not the master that Sentinel names; go on with --from " + in_plain(to_string(*named), 300)};
      *all.offset += its->offset;
      if (settings_.finishes && its->pause > all.pause) {
        all.pause = its->pause;
        all.least_paused = in_plain(to_string(each.link.master().address), 300);
      }
      topologies.insert(its->topology);
    }
    if (topologies.size() > 1) // A master that is cut off does not know that it was replaced.
      return {{}, "has masters that disagree on who owns the slots, as in a failover; see redis-cli --cluster check"};
    if (!doubt.empty())
      return {{}, doubt};
    return all;
  }

  /// Prints once for each master that `--finish` waits for its pause.
  void ask_for_pause(const std::string& master) {
    if (asked_to_pause_.insert(master).second)
      print("not safe to switch: the source " + master
            + " is not paused, and has clients. Stop their writes, suspend any Sentinel's failovers, and send it "
              "CLIENT PAUSE 600000 WRITE. The import then finishes");
  }

  /// Shows the lag. Returns whether the import may end. No master is behind its position, so equal sums mean that each
  /// is at its own.
  bool compare_offsets(std::int64_t offset, bool is_quiet) {
    const auto source = ask_masters(is_quiet);
    const bool is_safe = source.offset == offset && is_quiet && source.pause < pause_state::pending;
    if (source.offset == offset && source.pause == pause_state::serving)
      ask_for_pause(source.least_paused);
    if (is_safe && !is_reported_safe_)
      print((settings_.finishes ? verdict_on(source) : "switching is safe once the source is paused")
            + ": no write for 2 s, and both offsets are " + std::to_string(offset)
            + (settings_.finishes ? "" : ". To switch, pause it, and run troupe import with --finish"));
    if (is_safe && settings_.finishes)
      return true;
    // A PING of the source makes the offsets differ for a moment, and changes nothing.
    const bool keeps_up = source.offset && offset >= std::exchange(source_offset_, *source.offset);
    const bool stays_safe = is_safe || (is_reported_safe_ && keeps_up && is_quiet);
    if (is_reported_safe_ && !stays_safe)
      print("switching is no longer safe: the source "
            + (!source.offset ? source.doubt
                   : is_quiet ? "is ahead, and its stream does not arrive"
                              : "takes writes"));
    is_reported_safe_ = stays_safe;
    const auto lag = source.offset
        ? size_in_words(static_cast<std::uint64_t>(std::max<std::int64_t>(*source.offset - offset, 0)))
        : "unknown";
    show("following: offset " + std::to_string(offset) + ", lag " + lag + ", " + std::to_string(writes_) + " writes"
         + (stays_safe               ? ", safe to switch once the source is paused"
                : !source.offset     ? ", not safe to switch: the source " + source.doubt
                : settings_.finishes ? ", waiting for the source's pause"
                                     : ""));
    return false;
  }

  const import_settings& settings_;
  std::optional<import_target> target_;
  std::deque<followed_source> sources_;
  progress_line progress_;
  bool is_terminal_ = ::isatty(STDERR_FILENO) != 0;
  instant logged_at_{};
  std::string_view remedy_ = "Nothing was written"; ///< What a failure at this point leaves to do.
  bool has_begun_ = false;
  bool is_reported_safe_ = false;
  std::set<std::string> asked_to_pause_;
  std::int64_t source_offset_ = 0; ///< At the last comparison.
  std::uint64_t writes_ = 0;
  instant written_at_{};
};

} // namespace

} // namespace troupe::importing

troupe::exit_code troupe::run_import(const import_settings& settings) {
  return importing::import_run{settings}.play();
}
