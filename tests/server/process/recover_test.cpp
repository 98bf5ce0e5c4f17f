// `troupe recover --dry-run`: what an operator learns of the disks that are left, from directories that nodes wrote.
#include "tests/server/process/program.hpp"
#include "tests/server/process/real_cluster.hpp"
#include "tests/support/free_ports.hpp"

#include <nlohmann/json.hpp>

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <map>

using namespace troupe;

namespace {

/// All that can be changed about the files in a directory: names, kinds, sizes, times of change, content.
std::map<std::string, std::string> tree(const std::string& directory) {
  std::map<std::string, std::string> all;
  const auto note = [&](const std::string& path) {
    struct stat facts {};
    REQUIRE(::lstat(path.c_str(), &facts) == 0);
    auto& text = all[path];
    for (const auto number : {std::int64_t{facts.st_mode}, std::int64_t{facts.st_size}, facts.st_mtim.tv_sec,
                              facts.st_mtim.tv_nsec, facts.st_ctim.tv_sec, facts.st_ctim.tv_nsec})
      text += std::to_string(number) + " ";
    if (S_ISREG(facts.st_mode))
      text += std::to_string(std::hash<std::string>{}(contents(path)));
  };
  note(directory);
  for (const auto& each : std::filesystem::recursive_directory_iterator{directory})
    note(each.path());
  return all;
}

nlohmann::json recovered(std::vector<std::string> directories, int code) {
  directories.insert(directories.begin(), {"recover", "--dry-run", "--output", "json"});
  const auto result = run_to_end(directories);
  CHECK(result.end.code == code);
  CHECK(result.err.empty());
  return nlohmann::json::parse(result.out);
}

std::string told(std::vector<std::string> directories, int code) {
  directories.insert(directories.begin(), {"recover", "--dry-run"});
  const auto result = run_to_end(directories);
  CHECK(result.end.code == code);
  return result.out;
}

void copy(const std::string& from, const std::string& to) {
  std::filesystem::copy(from, to, std::filesystem::copy_options::recursive);
}

/// Small segments: the directories are read, compared and copied as a whole.
struct small_cluster : real_cluster {
  explicit small_cluster(std::uint64_t peers) : real_cluster{peers, {"--segment-size", "64KiB"}} {
    start_all();
    await_leader();
  }

  [[nodiscard]] std::string disk(std::uint64_t id) { return cluster.at(peer_id{id}).data_directory; }

  void stop(peer_id id) {
    cluster.at(id).process->send_signal(SIGTERM);
    REQUIRE(cluster.at(id).process->wait(std::chrono::seconds{20}));
    cluster.at(id).process.reset();
  }
};

} // namespace

TEST_CASE("After a rolling backup and the loss of all machines, recover names the best copy, and changes nothing") {
  small_cluster nodes{3};
  const scratch_directory backup;
  const auto copy_at = [&](int id) { return backup / ("n" + std::to_string(id)); };
  for (int id = 1; id <= 3; ++id) {
    const peer_id node{static_cast<std::uint64_t>(id)};
    nodes.set(node, "precious", std::to_string(id));
    nodes.stop(node);
    copy(nodes.disk(node.value()), copy_at(id));
    nodes.start(node);
    nodes.await_leader();
    nodes.set(node, "later", std::to_string(id)); // It has met the others again.
  }
  nodes.kill_all();

  const auto before = tree(backup.path());
  const auto found = recovered({copy_at(1), copy_at(2), copy_at(3)}, 0);
  const auto text = told({copy_at(1), copy_at(2), copy_at(3)}, 0);
  CHECK(tree(backup.path()) == before);

  CHECK(found["complete"] == true);
  CHECK(found["best"] == copy_at(3));
  CHECK(found["missing"].empty());
  CHECK(found["needed"] == 2);
  CHECK(found["sound"] == 3);
  REQUIRE(found["directories"].size() == 3);
  const auto& first = found["directories"][0];
  const auto& second = found["directories"][1];
  const auto& third = found["directories"][2];
  CHECK(found["complete_until"] == second["last"]["time"]);
  CHECK(first["node"] == 1);
  CHECK(first["members"] == nlohmann::json({1, 2, 3}));
  CHECK(first["cluster_id"] == third["cluster_id"]);
  CHECK(first["disk"] != third["disk"]);
  CHECK(first["last"]["index"] < third["last"]["index"]);
  CHECK(first["outdated"] == true);
  CHECK(second["outdated"] == true);
  CHECK(third["outdated"] == false);
  CHECK(third["state"] == "sound");

  CHECK(has(text, "The best copy is " + copy_at(3) + ":"));
  CHECK(has(text, ", and after that until the first of " + copy_at(2) + " and " + copy_at(3) + " was copied"));
  CHECK(has(text, copy_at(1) + " is an older copy: node 1 was started again after it was taken."));
  CHECK_FALSE(has(text, "start nodes"));

  const auto one = told({copy_at(2)}, 4);
  CHECK(has(one, "No disk of nodes 1 and 3 was given. Those are a majority"));
  CHECK(has(one, "Nobody can know what is missing in it"));
  CHECK(has(told({copy_at(1), copy_at(1)}, 4), "are the same disk, that of node 1: they count once."));
  CHECK(has(told({nodes.disk(1), nodes.disk(2)}, 0), "start nodes 1 and 2 on them, and the cluster goes on."));
}

TEST_CASE("All members of a new cluster have the data of the best copy, and no node starts on the old disks again") {
  const scratch_directory backup;
  const auto copy_at = [&](int id) { return backup / ("n" + std::to_string(id)); };
  small_cluster old{3};
  for (int i = 0; i < 300; ++i) // More than one segment.
    old.set(peer_id{1}, "key:" + std::to_string(i), std::string(500, 'x') + std::to_string(i));
  for (int id = 1; id <= 3; ++id) {
    const peer_id node{static_cast<std::uint64_t>(id)};
    old.set(node, "precious", std::to_string(id));
    old.stop(node);
    copy(old.disk(node.value()), copy_at(id));
    old.start(node);
    old.await_leader();
    old.set(node, "later", std::to_string(id));
  }
  old.kill_all();

  real_cluster next{3, {"--segment-size", "64KiB"}};
  const auto disk = [&](int id) { return next.cluster.at(peer_id{static_cast<std::uint64_t>(id)}).data_directory; };
  const auto recover_to = [&](std::vector<std::string> more, int code, const std::string& words) {
    more.insert(more.begin(), "recover");
    for (int id = 1; id <= 3; ++id)
      more.insert(more.end(), {"--to", disk(id)});
    const auto result = run_to_end(more);
    CHECK(result.end.code == code);
    CHECK_MESSAGE(has(result.out + result.err, words), result.err);
  };
  const auto before = tree(backup.path());
  recover_to({copy_at(3)}, 4, "nothing was written: nobody can know what is missing");
  recover_to({copy_at(3), copy_at(3), "--to", backup / "n4"}, 2, "the cluster had 3 members");
  CHECK(tree(backup.path()) == before);
  CHECK_FALSE(std::filesystem::exists(disk(1) + "/identity"));

  recover_to({copy_at(1), copy_at(2), copy_at(3)}, 0, "Node 3 of the new cluster has all of it in " + disk(3));
  next.start_all();
  next.await_leader();
  for (const auto id : {peer_id{1}, peer_id{2}, peer_id{3}}) {
    CHECK(next.get(id, "precious") == "3");
    CHECK(next.get(id, "later") == "2");
    CHECK(next.get(id, "key:299") == std::string(500, 'x') + "299");
  }
  next.set(peer_id{1}, "precious", "new");
  next.kill_all();
  next.start_all();
  CHECK(next.get(peer_id{2}, "precious") == "new");

  // Programs since release 0.1 refuse an identity that begins so, and show its first line.
  CHECK(contents(copy_at(1) + "/identity").starts_with("troupe data directory, format none: given up"));
  std::string peers;
  for (const auto port : testing::free_ports(3))
    peers += (peers.empty()                               ? "1="
                  : peers.find("2=") == std::string::npos ? ",2="
                                                          : ",3=")
        + ("127.0.0.1:" + std::to_string(port));
  const auto started =
      run_to_end({"node", "--id", "1", "--peers", peers, "--client", "127.0.0.1:0", "--data", copy_at(1)});
  CHECK(started.end.code == 5);
  CHECK(has(started.err, "given up"));
  const auto again = recovered({copy_at(1), copy_at(2), copy_at(3)}, 0);
  CHECK(again["best"] == copy_at(3));
  next.kill_all();
  for (int id = 1; id <= 3; ++id)
    std::filesystem::remove_all(disk(id));
  recover_to({copy_at(1), copy_at(2), copy_at(3)}, 4, "a new cluster was made of one of these directories before");
  recover_to({copy_at(1), copy_at(2), copy_at(3), "--accept-loss"}, 0, "Node 1 of the new cluster has what is left");
}

TEST_CASE("recover tells damage and what follows from it, a node that runs, and another cluster's disk") {
  small_cluster nodes{3};
  const scratch_directory backup;
  for (int i = 0; i < 20; ++i)
    nodes.set(peer_id{1}, "key", std::to_string(i));
  const auto running = recovered({nodes.disk(1), nodes.disk(2), nodes.disk(3)}, 0);
  for (const auto& each : running["directories"])
    CHECK(each["used_by"].is_number());
  CHECK(has(told({nodes.disk(1)}, 4), nodes.disk(1) + " is in use by process "));
  const auto live = run_to_end({"recover", "--to", backup / "new", nodes.disk(1), nodes.disk(2)});
  CHECK(live.end.code == 5);
  CHECK(has(live.err, "nothing was written: " + nodes.disk(1) + " is in use by process "));
  CHECK_FALSE(std::filesystem::exists(backup / "new"));
  nodes.kill_all();

  copy(nodes.disk(1), backup / "damaged");
  std::string segment;
  for (const auto& each : std::filesystem::directory_iterator{backup / "damaged/log"})
    if (each.path().extension() == ".log")
      segment = std::max(segment, each.path().string());
  const auto text = contents(segment);
  const auto end = text.find_last_not_of('\0');
  {
    std::fstream file{segment, std::ios::in | std::ios::out | std::ios::binary};
    file.seekp(static_cast<std::streamoff>(512 + (end - 512) / 2));
    file.write("????????", 8);
  }
  const auto found = recovered({backup / "damaged", nodes.disk(2)}, 4);
  const auto& damaged = found["directories"][0];
  CHECK(damaged["state"] == "damaged");
  CHECK(damaged["problems"].size() == 1);
  CHECK(damaged["last"]["index"] >= 1);
  CHECK(damaged["last"]["index"] < found["directories"][1]["last"]["index"]);
  CHECK(found["best"] == nodes.disk(2));
  CHECK(found["sound"] == 1);
  const auto words = told({backup / "damaged", nodes.disk(2), nodes.disk(3)}, 0);
  CHECK(has(words, segment + " at offset "));
  CHECK(has(words, backup / "damaged: its data can be had up to entry "));

  std::filesystem::remove(backup / "damaged/identity");
  const auto nameless = recovered({backup / "damaged", nodes.disk(2)}, 4);
  CHECK(nameless["clusters"] == 1);
  CHECK(nameless["directories"][0]["node"] == 1);

  small_cluster others{1};
  others.kill_all();
  const auto mixed = recovered({nodes.disk(2), others.disk(1)}, 5);
  CHECK(mixed["clusters"] == 2);
  CHECK(mixed["best"].is_null());
  CHECK(has(told({nodes.disk(2), others.disk(1)}, 5), "These are disks of 2 clusters: "));
}

TEST_CASE("recover reads what release 0.1 stored") {
  const scratch_directory scratch;
  REQUIRE(std::system(("tar -xzf '" TROUPE_RELEASED "/022c53a/data.tar.gz' -C '" + scratch.path() + "'").c_str()) == 0);
  const auto found = recovered({scratch / "1", scratch / "2", scratch / "3"}, 0);
  CHECK(found["complete"] == true);
  CHECK(found["clusters"] == 1);
  CHECK(found["missing"].empty());
}

TEST_CASE("recover says of what it cannot read why, and what to do") {
  const auto refused = [](const std::vector<std::string>& arguments, const std::string& words, int code = 2) {
    const auto result = run_to_end(arguments);
    CHECK(result.end.code == code);
    CHECK(result.out.empty());
    CHECK_MESSAGE(has(result.err, words), result.err);
  };
  refused({"recover", "--dry-run", "a", "--to", "b"}, "give one of them");
  refused({"recover", "--dry-run", "a", "--accept-loss"}, "goes with --to");
  refused({"recover", "--to", "b", "a", "--output", "json"}, "goes with --dry-run");
  refused({"recover", "a", "--to"}, "--to: has no value");
  refused({"recover"}, "give --dry-run");
  refused({"recover", "a"}, "give --dry-run");
  refused({"recover", "--dry-run"}, "name the data directories");
  refused({"recover", "--dry-run", "a", "--output", "xml"}, "accepted: table or json");
  refused({"recover", "--dry-run", "a", "--into", "b"}, "--into: no such flag");
  CHECK(has(run_to_end({"recover", "--help"}).out, "exit codes"));

  const scratch_directory scratch;
  const auto missing = scratch / "missing";
  refused({"recover", "--dry-run", missing}, missing + ": there is no such directory");
  std::filesystem::create_directories(scratch / "empty");
  refused({"recover", "--dry-run", scratch / "empty"}, "is empty: no node has started there yet, or its disk is not");
  std::ofstream{scratch / "file"} << "text";
  refused({"recover", "--dry-run", scratch / "file"}, "is a file, not a directory");
  std::filesystem::create_directories(scratch / "newer");
  std::ofstream{scratch / "newer/identity"} << "troupe data directory, format 99\nchecksum=00000000\n";
  refused({"recover", "--dry-run", scratch / "newer"}, "written by a newer program", 5);

  std::filesystem::create_directories(scratch / "closed/log");
  std::filesystem::permissions(scratch / "closed", std::filesystem::perms::none);
  std::string why;
  // Root may read everything, unless it gives that up.
  const std::vector<std::string> as_anybody{"--bounding-set", "-all",    "--inh-caps", "-all",
                                            troupe_program,   "recover", "--dry-run",  scratch / "closed"};
  auto process = ::geteuid() == 0
      ? child_process::start("/usr/bin/setpriv", as_anybody, scratch / "err", {}, why)
      : child_process::start(troupe_program, {"recover", "--dry-run", scratch / "closed"}, scratch / "err", {}, why);
  REQUIRE_MESSAGE(process, why);
  const auto end = process->wait(std::chrono::seconds{20});
  REQUIRE(end);
  CHECK(end->code == 1);
  CHECK_MESSAGE(has(contents(scratch / "err"), "Permission denied. Run this as the user whose node wrote"),
                contents(scratch / "err"));
  std::filesystem::permissions(scratch / "closed", std::filesystem::perms::owner_all);
}
