// `troupe restore --data`: the file's keys go into a store in memory, whose snapshot founds the cluster.
#include "app/cli/backup/backup_command.hpp"
#include "app/cli/backup/key_commands.hpp"
#include "app/cli/backup/mapped_file.hpp"
#include "app/cli/progress_line.hpp"
#include "app/cli/recover/new_cluster.hpp"
#include "app/store/execute.hpp"
#include "app/store/store.hpp"
#include "messages/snapshot_content.hpp"

#include <iostream>

namespace troupe {

namespace {

using namespace backup;

class store_loader {
public:
  void load(std::string_view file, bool keys_only) {
    const auto tell = [&](const std::string& what, std::uint64_t bytes) {
      progress.show(std::chrono::steady_clock::now(),
                    what + size_in_words(bytes) + " of " + size_in_words(file.size()));
    };
    rdb_reader from{file};
    if (const auto damage = damage_of(file, [&](std::uint64_t at) { tell("checking: ", at); }))
      throw unreadable{*damage};
    call(0, {"FLUSHALL"}); // A snapshot stands for at least one entry.
    while (const auto key = from.next()) {
      if ((keys + expired) % 1000 == 0)
        tell("reading: ", from.read_bytes());
      add(*key);
    }
    if (from.has_functions())
      std::cerr << "troupe restore: the file has functions, which Troupe does not; they are left out\n";
    if (const auto saved = from.saved_users(); saved && !keys_only)
      for (const auto& [name, row] : saved->all()) {
        auto rules = saved->find(name).value_or(users::user{}).rules();
        rules.insert(rules.begin(), "reset");
        apply(users::set_user_entry(name, rules), "user " + shown(name));
        ++user_count;
      }
  }

  kv::store store;
  snapshot_mark mark{
      {term_number{1}, {}}, std::chrono::system_clock::now().time_since_epoch() / std::chrono::microseconds{1}, 0};
  progress_line progress;
  std::uint64_t keys = 0;
  std::uint64_t expired = 0;
  std::uint64_t user_count = 0;

private:
  void add(const rdb_key& key) {
    if (key.database >= kv::databases::count)
      throw unreadable{"it has a database " + std::to_string(key.database) + ", and a cluster has 0 to 15"};
    if (const auto wrong = too_large(key, resp::client_limits{}.argument_bytes); !wrong.empty())
      throw unreadable{wrong};
    const bool is_over = key.deadline != 0 && key.deadline <= mark.time / 1000;
    ++(is_over ? expired : keys);
    if (!is_over && is_small(key))
      call(key.database, command_for(key));
    else if (!is_over)
      each_command_for(key, [&](const words& each) { return call(key.database, each), true; });
  }

  void call(unsigned database, const words& arguments) {
    commands::call_header header;
    header.database = static_cast<std::uint8_t>(database);
    std::string content;
    kv::append_opcode(content, kv::opcode::call);
    commands::append_call(content, header, std::vector<std::string_view>{arguments.begin(), arguments.end()});
    apply(content, arguments[arguments.size() > 1 ? 1 : 0]);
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

} // namespace

exit_code restore_new_cluster(const restore_settings& settings) {
  store_loader loaded;
  const auto refuse = [&](exit_code code, const std::string& why) {
    loaded.progress.clear();
    std::cerr << "troupe restore: " << why << ". No cluster was made\n";
    return code;
  };
  const auto directory = in_plain(settings.data_directory, 400);
  try {
    const auto files = real_file_system();
    const mapped_file file{settings.file};
    if (!file.trouble().empty())
      return refuse(exit_code::usage, in_plain(settings.file) + ": " + file.trouble());
    if (const auto why = why_not_new(*files, settings.data_directory))
      return refuse(exit_code::usage, directory + ' ' + *why);
    loaded.load(file.bytes(), settings.keys_only);
    loaded.progress.show(std::chrono::steady_clock::now(), "writing " + directory);
    const peer_id id{settings.id};
    snapshot_content content{encode(snapshot_head{configuration::of({id}), {}}), loaded.store.save()};
    found_on_snapshot(*files, settings.data_directory, settings.cluster, id, loaded.mark, content);
  } catch (const unreadable& wrong) {
    return refuse(exit_code::failed, in_plain(settings.file) + ": " + wrong.what());
  } catch (const std::exception& failure) {
    return refuse(exit_code::failed, failure.what());
  }
  loaded.progress.clear();
  std::cout << "restored to " << directory << "; keys: " << loaded.keys << ", expired by now: " << loaded.expired
            << ", users: " << loaded.user_count
            << "\nStart its node, and let others join it (troupe member add):\n  troupe node --cluster "
            << settings.cluster << " --id " << settings.id << " --peers " << settings.id
            << "=HOST:PORT --client HOST:PORT --data " << directory << '\n';
  return exit_code::ok;
}

} // namespace troupe
