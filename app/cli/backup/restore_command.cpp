#include "app/cli/backup/backup_command.hpp"
#include "app/cli/backup/key_commands.hpp"
#include "app/cli/backup/mapped_file.hpp"
#include "app/cli/backup/patient_client.hpp"
#include "app/cli/backup/rdb_reader.hpp"
#include "app/cli/backup/restored_users.hpp"
#include "app/cli/options/shown.hpp"
#include "app/cli/progress_line.hpp"
#include "app/kv/databases.hpp"
#include "app/protocol/integer.hpp"

#include <algorithm>
#include <chrono>
#include <iostream>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace troupe {

namespace {

using namespace backup;

std::int64_t unix_milliseconds() {
  return std::chrono::duration_cast<std::chrono::milliseconds>(std::chrono::system_clock::now().time_since_epoch())
      .count();
}

std::string keys_in_words(std::uint64_t count) {
  return std::to_string(count) + (count == 1 ? " key" : " keys");
}

/// Why a restore ends early.
struct given_up {
  exit_code code;
  std::string words;
};

class restore_run {
public:
  explicit restore_run(const restore_settings& settings)
      : settings_{settings}, file_{settings.file}, client_{settings.at, settings.access, settings.timeout} {}

  exit_code play() {
    try {
      if (!file_.trouble().empty())
        throw given_up{exit_code::usage, in_plain(settings_.file) + ": " + file_.trouble()};
      look_at_file();
      look_at_server();
      look_at_users();
      write_all();
      write_users();
    } catch (const unreadable& wrong) {
      return refuse({exit_code::failed, in_plain(settings_.file) + ": " + wrong.what()});
    } catch (const given_up& why) {
      return refuse(why);
    }
    progress_.clear();
    std::cout << "restored " << keys_in_words(written_) << " to " << to_string(settings_.at);
    if (expired_ > 0)
      std::cout << "; the time of " << keys_in_words(expired_) << " was over";
    if (users_)
      std::cout << "; users: " << user_commands_.size() << " restored, " << users_->all().size() - user_commands_.size()
                << " kept as the cluster had them";
    if (users_ && users_->find(users::default_user)->needs_no_password)
      std::cout << "\nthe backup has no password for default: each node has its own (--password-file)";
    std::cout << std::endl;
    return exit_code::ok;
  }

private:
  exit_code refuse(const given_up& why) {
    progress_.clear();
    std::cerr << "troupe restore: " << why.words;
    if (written_ > 0)
      std::cerr << ". " << keys_in_words(written_)
                << " are written; once that is mended, run it again with --replace: it begins anew";
    else if (has_begun_)
      std::cerr << ". Some keys may be written; once that is mended, run it again with --replace: it begins anew";
    else
      std::cerr << ". Nothing was written";
    std::cerr << '\n';
    return why.code;
  }

  void tell(const std::string& what, std::uint64_t bytes) {
    progress_.show(std::chrono::steady_clock::now(),
                   what + ": " + size_in_words(bytes) + " of " + size_in_words(file_.bytes().size()));
  }

  /// All of it, before anything is written.
  void look_at_file() {
    rdb_reader from{file_.bytes()};
    if (const auto damage = damage_of(file_.bytes(), [&](std::uint64_t at) { tell("checking", at); }))
      throw unreadable{*damage};
    const auto limit = client_.ask({"CONFIG", "GET", "proto-max-bulk-len"});
    if (limit.is_lost())
      throw given_up{exit_code::unreachable, to_string(settings_.at) + ": " + server_error(limit.text)};
    if (limit.what == resp_reply::kind::error && !limit.is_error("NOPERM"))
      throw given_up{exit_code::failed, to_string(settings_.at) + ": " + server_error(limit.text)};
    const auto most = limit.elements.size() == 2 ? strict_integer(limit.elements[1].text) : std::nullopt;
    const auto argument_bytes = static_cast<std::size_t>(most.value_or(std::int64_t{32} << 20));
    for (std::uint64_t seen = 0; const auto key = from.next(); ++seen) {
      if (seen % 1000 == 0)
        tell("reading", from.read_bytes());
      databases_.insert(key->database);
      if (key->database >= kv::databases::count)
        throw unreadable{"it has a database " + std::to_string(key->database) + ", and a cluster has 0 to "
                         + std::to_string(kv::databases::count - 1)};
      if (const auto wrong = too_large(*key, argument_bytes); !wrong.empty())
        throw unreadable{wrong};
    }
    users_ = settings_.keys_only ? nullptr : from.saved_users();
    if (from.has_functions())
      std::cerr << "troupe restore: the file has functions, which Troupe does not; they are left out\n";
  }

  /// What is there stays there, unless its owner says otherwise.
  void look_at_server() {
    for (const auto database : databases_) {
      client_.use(database);
      const auto size = client_.ask({"DBSIZE"});
      if (size.what != resp_reply::kind::integer)
        throw given_up{size.is_lost() ? exit_code::unreachable : exit_code::failed,
                       to_string(settings_.at) + ": " + server_error(size.text)};
      if (size.number > 0 && !settings_.replace)
        throw given_up{
            exit_code::failed,
            to_string(settings_.at) + ": database " + std::to_string(database) + " has "
                + keys_in_words(static_cast<std::uint64_t>(size.number))
                + " already; --replace writes all the same: keys of the same names are replaced, and others stay"
                + (users_ ? ". It replaces users and their passwords, too, unless --keys-only is given" : "")};
    }
  }

  void look_at_users() {
    if (!users_)
      return;
    const auto listed = client_.ask({"ACL", "LIST"});
    require_done(listed, "the backup has users (--keys-only leaves them out)");
    user_commands_ = user_commands(*users_, listed, settings_.access.user, settings_.replace);
  }

  void write_users() {
    for (const auto& each : user_commands_) {
      has_begun_ = true;
      progress_.show(std::chrono::steady_clock::now(), "writing user " + shown(each[2]));
      require_done(client_.ask(each), "user " + shown(each[2]));
    }
  }

  void write_all() {
    client_.use(database_); // `look_at_server` has left another one selected.
    rdb_reader from{file_.bytes()};
    for (std::uint64_t seen = 0; const auto key = from.next(); ++seen) {
      if (seen % 100 == 0)
        tell("writing " + keys_in_words(written_), from.read_bytes());
      if (key->database != database_) {
        send_batch();
        client_.use(database_ = key->database);
      }
      if (key->deadline != 0 && key->deadline <= unix_milliseconds()) {
        ++expired_;
        continue;
      }
      if (!is_small(*key)) {
        send_batch();
        write_large(*key);
        continue;
      }
      auto command = command_for(*key);
      for (const auto& word : command)
        batch_bytes_ += word.size();
      batch_.push_back(std::move(command));
      if (batch_.size() >= 500 || batch_bytes_ >= 4 * part_bytes)
        send_batch();
    }
    send_batch();
  }

  void send_batch() {
    if (batch_.empty())
      return;
    has_begun_ = true;
    const auto answers = client_.ask_all(batch_);
    for (std::size_t i = 0; i < answers.size(); ++i)
      require_done(answers[i], "key " + shown(batch_[i][1]));
    written_ += batch_.size();
    batch_.clear();
    batch_bytes_ = 0;
  }

  void require_done(const resp_reply& answer, const std::string& about) {
    if (answer.what == resp_reply::kind::error || answer.is_lost())
      throw given_up{answer.is_lost()           ? exit_code::unreachable
                         : is_no_leader(answer) ? exit_code::no_leader
                                                : exit_code::failed,
                     to_string(settings_.at) + ": " + about + ": " + server_error(answer.text)};
  }

  /// Its parts may not be added twice: if one was not answered at once, the key is begun anew.
  void write_large(const rdb_key& key) {
    constexpr int most_beginnings = 10;
    has_begun_ = true;
    for (int beginning = 1;; ++beginning) {
      auto last = resp_reply{};
      each_command_for(key, [&](const words& command) {
        last = client_.ask_once(command);
        tell("writing " + keys_in_words(written_),
             static_cast<std::uint64_t>(key.written.data() - file_.bytes().data()));
        return last.what != resp_reply::kind::error && !last.is_lost();
      });
      const bool is_done = !last.is_lost() && !is_no_leader(last) && (beginning == 1 || has_all(key));
      if (is_done || beginning == most_beginnings) {
        require_done(last, "key " + shown(key.value.key()));
        if (!is_done)
          throw given_up{exit_code::failed,
                         to_string(settings_.at) + ": key " + shown(std::string{key.value.key()})
                             + ": the list has not the length that the file gives it"};
        break;
      }
      static_cast<void>(client_.ask({"EXISTS", std::string{key.value.key()}})); // Waits until there is a leader again.
    }
    ++written_;
  }

  /// A part of an earlier beginning may have come late, and a list takes it once more.
  [[nodiscard]] bool has_all(const rdb_key& key) {
    return key.value.what() != kv::kind::list
        || client_.ask({"LLEN", std::string{key.value.key()}}).number == static_cast<std::int64_t>(key.value.size());
  }

  const restore_settings& settings_;
  mapped_file file_;
  patient_client client_;
  progress_line progress_;
  std::set<unsigned> databases_;
  unsigned database_ = 0;
  users::shared_table users_;
  std::vector<words> user_commands_;
  std::vector<words> batch_;
  std::size_t batch_bytes_ = 0;
  bool has_begun_ = false; ///< A write was sent, answered or not.
  std::uint64_t written_ = 0;
  std::uint64_t expired_ = 0;
};

} // namespace

exit_code run_restore(const restore_settings& settings) {
  return restore_run{settings}.play();
}

} // namespace troupe
