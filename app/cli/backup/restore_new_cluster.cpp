// `troupe restore --data`: the file's keys go into a store in memory, whose snapshot founds the cluster.
#include "actors/shell_word.hpp"
#include "app/cli/backup/backup_command.hpp"
#include "app/cli/backup/key_commands.hpp"
#include "app/cli/backup/mapped_file.hpp"
#include "app/cli/progress_line.hpp"
#include "app/cli/recover/new_cluster.hpp"
#include "app/connection/dispatch.hpp"
#include "app/scripts/lua_engine.hpp"
#include "app/store/execute.hpp"
#include "app/store/store.hpp"
#include "messages/snapshot_content.hpp"

#include <filesystem>
#include <iostream>
#include <map>
#include <random>
#include <set>

namespace troupe {

namespace {

using namespace backup;

class store_loader {
public:
  void load(std::string_view file, bool keys_only) {
    std::random_device dice;
    key_commands commands{{kv::max_answer_bytes, true}, std::uint64_t{dice()} << 32 | dice()};
    rdb_reader from{file};
    call(0, {"FLUSHALL"}); // A snapshot stands for at least one entry.
    while (const auto key = from.next()) {
      if ((keys + expired) % 1000 == 0)
        progress.show(std::chrono::steady_clock::now(),
                      "reading: " + size_in_words(from.read_bytes()) + " of " + size_in_words(file.size()));
      add(commands, from, *key);
    }
    progress.clear();
    for (const auto& each : from.finish())
      std::cerr << "troupe restore: " << each << '\n';
    if (!keys_only)
      for (const auto& each : from.libraries())
        load_library(each);
    if (const auto saved = from.saved_users(); saved && !keys_only)
      for (const auto& [name, row] : saved->all()) {
        auto rules = saved->find(name).value_or(users::user{}).rules();
        rules.insert(rules.begin(), "reset");
        apply(users::set_user_entry(name, rules), "user " + shown(name));
        ++user_count;
      }
  }

  [[nodiscard]] feature_level level() const { return library_count > 0 ? 2 : 1; }

  kv::store store{{{}, {}, false, scripts::make_lua_engine(resp::all_commands())}};
  snapshot_mark mark{
      {term_number{1}, {}}, std::chrono::system_clock::now().time_since_epoch() / std::chrono::microseconds{1}, 0};
  progress_line progress;
  std::uint64_t keys = 0;
  std::uint64_t expired = 0;
  std::uint64_t user_count = 0;
  std::uint64_t library_count = 0;

private:
  void add(key_commands& commands, rdb_reader& from, const rdb_key& key) {
    if (key.has_expired(mark.time / 1000)) {
      ++expired;
      return;
    }
    const auto made = commands.make(from, key, [&](const words& each) { call(key.database, each); });
    if (made.single)
      call(key.database, *made.single);
    keys += made.is_empty ? 0 : 1;
  }

  void call(unsigned database, const words& arguments) {
    commands::call_header header;
    header.database = static_cast<std::uint8_t>(database);
    std::string content;
    kv::append_opcode(content, kv::opcode::call);
    commands::append_call(content, header, std::vector<std::string_view>{arguments.begin(), arguments.end()});
    apply(content, arguments[arguments.size() > 1 ? 1 : 0]);
  }

  void load_library(std::string_view code) {
    std::string request;
    commands::append_request(request, users::default_user);
    kv::append_opcode(request, kv::opcode::call);
    commands::append_call(request, {}, std::vector<std::string_view>{"FUNCTION", "LOAD", code});
    const command entry{mark.at.index.next(), mark.at.term, mark.time, 0, request};
    const evaluation_limits limits{std::chrono::seconds{10}, kv::script_catalog::most_bytes};
    apply(store.fork()->evaluate(entry, limits).content, "a library of functions (--keys-only leaves them out)");
    ++library_count;
  }

  void apply(std::string_view content, std::string_view about) {
    mark.at.index = mark.at.index.next();
    const command entry{mark.at.index, mark.at.term, mark.time, 0, content};
    answer_list answers;
    static_cast<void>(store.apply({&entry, 1}, answers));
    if (const auto reply = users::read_answer(answers.at(0)).reply; reply.starts_with('-'))
      throw unreadable{in_plain(about) + ": " + in_plain(reply.substr(1), 400)};
  }
};

/// Returns why the directories cannot be those of a new cluster; empty if they can.
std::string why_not_members(file_system& files, const restore_settings& settings) {
  if (settings.id + (settings.data_directories.size() - 1) < settings.id)
    return "--id leaves no ids for the other members; give a smaller one";
  std::set<std::filesystem::path> seen;
  for (const auto& each : settings.data_directories) {
    if (const auto why = why_not_new(files, each))
      return in_plain(each, 400) + ' ' + *why;
    if (!seen.insert(std::filesystem::weakly_canonical(std::filesystem::absolute(each)) / "").second)
      return "--data names " + in_plain(each, 400) + " twice; each member needs its own directory";
  }
  return "";
}

void print_next_steps(const std::string& cluster, const std::map<peer_id, std::string>& members) {
  std::string peers;
  for (const auto& each : members)
    peers += (peers.empty() ? "" : ",") + std::to_string(each.first.value()) + "=HOST:PORT";
  std::cout << (members.size() == 1 ? "Start its node, and let others join it (troupe member add):\n"
                                    : "Move each directory to its machine, and start all nodes:\n");
  for (const auto& [id, directory] : members)
    std::cout << "  troupe node --cluster " << cluster << " --id " << id.value() << " --peers " << peers
              << " --client HOST:PORT --data " << shell_word(directory) << '\n';
}

} // namespace

exit_code restore_new_cluster(const restore_settings& settings) {
  store_loader loaded;
  const auto refuse = [&](exit_code code, const std::string& why) {
    loaded.progress.clear();
    std::cerr << "troupe restore: " << why << ". No cluster was made\n";
    return code;
  };
  std::map<peer_id, std::string> members;
  std::vector<peer_id> ids;
  std::string directories;
  for (const auto& each : settings.data_directories) {
    members[ids.emplace_back(settings.id + ids.size())] = each;
    directories += (directories.empty() ? "" : ", ") + in_plain(each, 400);
  }
  try {
    const auto files = real_file_system();
    const mapped_file file{settings.file};
    if (!file.trouble().empty())
      return refuse(exit_code::usage, in_plain(settings.file) + ": " + file.trouble());
    if (const auto why = why_not_members(*files, settings); !why.empty())
      return refuse(exit_code::usage, why);
    loaded.load(file.bytes(), settings.keys_only);
    loaded.progress.show(std::chrono::steady_clock::now(), "writing " + directories);
    found_on_snapshot(*files, members, settings.cluster, loaded.mark, loaded.level(), [&] {
      const snapshot_head head{configuration::of(ids), {}, loaded.level()};
      return std::make_unique<snapshot_content>(encode(head), loaded.store.save());
    });
  } catch (const unreadable& wrong) {
    return refuse(exit_code::failed, in_plain(settings.file) + ": " + wrong.what());
  } catch (const std::exception& failure) {
    return refuse(exit_code::failed, failure.what());
  }
  loaded.progress.clear();
  std::cout << "restored to " << directories << "; keys: " << loaded.keys << ", expired by now: " << loaded.expired
            << ", users: " << loaded.user_count << '\n';
  if (loaded.library_count > 0)
    std::cout << "libraries of functions: " << loaded.library_count << '\n';
  print_next_steps(settings.cluster, members);
  std::cout << (loaded.level() == 1
                    ? "It starts at feature level 1. Unless it is to run release 0.2, raise that with troupe upgrade "
                      "finish.\n"
                    : "It starts at feature level 2, which functions need. Release 0.2 cannot run it.\n");
  return exit_code::ok;
}

} // namespace troupe
