#include "app/cli/options/help.hpp"

#include "actors/support/characters.hpp"
#include "app/cli/options/units.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <limits>
#include <sstream>

namespace troupe {

namespace {

constexpr std::string_view about =
    R"(troupe - a replicated key-value store that Redis clients talk to; Raft, played by actors

usage: troupe VERB [--SETTING VALUE]...

verbs
  node      run one node of a cluster, until SIGTERM or SIGINT
  demo      run a whole cluster on this machine, or prove that it survives kill -9 (--once)
  play      learn Raft by breaking it: the simulator in your browser, with lessons
  status    show the whole cluster, what is wrong with it, and what to do
  member    list, add, remove, promote, replace or move members
  shard     show where the shards of a sharded cluster are, or move them
  transfer  have another node lead
  upgrade   finish an upgrade: turn on what is new, once every member runs the new release
  cert      make and revoke certificates for TLS
  log       look at a node's data directory: verify it, or dump what lies there
  sim       play whole clusters on a virtual clock, with everything going wrong, and judge them
  bench     load a Redis-compatible server and tell how fast it is
  backup    copy all keys of a serving cluster into a file, or verify such a file
  restore   write the keys of such a file, or of Redis's dump.rdb, into a running cluster or a new one
  import    copy a serving Redis or Valkey into a cluster, and follow its writes until you switch
  recover   after a disaster: tell which disk, or copy of one, has the most, and whether that is all

  troupe VERB --help shows the settings of a verb; troupe --version the version.
  log, play, recover and sim take only flags: they read no variable and no file of settings.

examples
  troupe demo
  redis-cli -p 7001 set greeting hello
  troupe status --at 127.0.0.1:7001
  troupe node --id 1 --peers 1=127.0.0.1:7101,2=127.0.0.1:7102,3=127.0.0.1:7103 \
              --client 127.0.0.1:7001 --data /var/lib/troupe
)";

constexpr std::string_view play_about =
    R"(troupe play - learn Raft by breaking it: the simulator in your browser, with lessons

usage: troupe play [--SETTING VALUE]...

It serves one page on loopback, prints the address, and opens it on a desktop. It runs until Ctrl-C.
The nodes are the production actors on a virtual clock. A run has at most 9 nodes and lasts 2 virtual minutes.

examples
  troupe play
  troupe play --scenario my-run.scenario
  troupe play --export lessons

exit codes
  0  ended by SIGINT or SIGTERM, or exported
  1  it cannot listen, or the export has failed
  2  a wrong flag or scenario
)";

constexpr std::string_view precedence = R"(
settings
  Each can be given in three ways. The first that says anything counts:
    1. as a flag:          --heartbeat 50ms
    2. in the environment: TROUPE_HEARTBEAT=50ms (an empty variable counts as not set, but a node without a
       password refuses an empty TROUPE_REQUIREPASS or TROUPE_PASSWORD_FILE)
    3. in a TOML file:     heartbeat = "50ms" (--config FILE, or TROUPE_CONFIG=FILE)
  --print-config shows every value with where it came from, as such a file, and ends.
  Quotes, blanks and line ends around a value do not count, nor do those beside the commas of a list. In a path, ~ is the
  home directory; a relative path begins where the program is started. Nothing else that a shell would do is done.
)";

constexpr std::string_view exit_codes = R"(
exit codes
  0  ok
  1  it failed, or its output is incomplete; the last line on stderr says what
  2  usage: a flag, a variable or a file is wrong; nothing was started
  3  the node answers, but there is no leader
  4  unreachable, or no quorum
  5  the data directory is damaged, in use, or belongs to another node or cluster; or the node was removed
  6  unknown whether a change of members was made; give the command again
)";

constexpr std::string_view node_about = R"(troupe node - run one node of a cluster

Prints `ready id=N client=HOST:PORT peer=HOST:PORT` on stdout once it listens. Logs go to stderr, one line per event.
SIGTERM or SIGINT stops it cleanly (exit code 0); kill -9 costs nothing that was acknowledged.
SIGHUP, which log rotation sends, stops nothing: the node opens the file that its stderr goes to anew, reads its
configuration file and its certificates again, and logs what it has taken from there and what needs a restart.
A new cluster serves once all its members have met; until then each says whom it waits for.

--help shows the settings that most operators need. --help-all also shows those for tuning and special cases.

examples
  troupe node --id 1 --peers 1=127.0.0.1:7101,2=127.0.0.1:7102,3=127.0.0.1:7103 \
              --client 127.0.0.1:7001 --data /var/lib/troupe
  troupe node --join 127.0.0.1:7001 --ticket node-4.ticket --client 127.0.0.1:7004 --data /var/lib/troupe
  troupe node --config /etc/troupe/node.toml --log-level debug
  TROUPE_DATA=/mnt/fast troupe node --config /etc/troupe/node.toml --print-config
)";

constexpr std::string_view demo_about = R"(troupe demo - run a whole cluster on this machine

Starts that many `troupe node` processes on loopback, with durable data, and says what to try. Prints a line when the
leader changes or a node ends; kill one and see. What each node logs is in DIR/node-N.log. Ctrl-C stops all of them.
Each node serves a live view for browsers. Settings of the nodes come from the environment, such as TROUPE_HEARTBEAT=50ms.

examples
  troupe demo
  troupe demo --peers 5 --dir ~/troupe-data --client-port 7001
  troupe demo --once --client-port 0
)";

constexpr std::string_view status_about =
    R"(troupe status - show the whole cluster, what is wrong with it, and what to do

First comes what the node knows of itself, entries by their index; the same numbers as --output json, which has more.
  version    the release that the node runs
  commit     the last entry that is known to be on a majority
  applied    the last one whose effect is in the state
  last       the last one in the node's log
  log_start  the last one that the log has forgotten, which begins behind it; 0: it goes back to the first ever
  snapshot   the last one whose effect is in the newest snapshot, and how many bytes of content that has
  age        how long ago it was last up to date with a leader; TROUPE READS STALE goes by this
  can_vote   shown as no while the node's damaged log waits for its repair
A leader lists each follower: match is the last entry it is known to have, and lag how many it lacks.

A table of all members follows. A dash is a value that this node does not know.
  contact    when this node last received something from that member
  disk_free  the room in its data directory's file system
  sync       the median time of its last five syncs
  clock      how far its wall clock is ahead of the members' median
Last come the problems, each with a remedy. They do not change the exit code.

With several addresses in --at, it shows the first node that knows a leader.
--config also takes a node's own file, for its client address, password and CA.
Exit code 3 if the node knows no leader, 4 if it does not answer, 1 if --wait has waited in vain.

examples
  troupe status --at 127.0.0.1:7001
  troupe status --at 127.0.0.1:7001,127.0.0.1:7002 --output json
  troupe status --at 127.0.0.1:7001 --watch
)";

constexpr std::string_view transfer_about = R"(troupe transfer - have another node lead

The node that leads finishes what it has taken, and hands over to a member that has everything. Clients of all nodes wait for
some milliseconds, and see no error. If nobody takes over, it goes on. A node that is stopped by SIGTERM does the same first.
Any node forwards the request to its leader.

In a sharded cluster, --group names a data group, and --from all groups of a node. Only a member that can serve at once
takes over. A group's first member asks for it back after ten minutes, or when it restarts.

For a cluster that is embedded in a program, --at takes the addresses of its troupe::serve_http. Give that line's
admin_secret with --password-file, or one of its admin_certificates with --tls-cert.

Exit code 1 if it was refused or nobody took over, 3 if there is no leader, 4 if nothing answers.

examples
  troupe transfer --at 127.0.0.1:7001
  troupe transfer --at 127.0.0.1:7001 --to 3
  troupe transfer --at 127.0.0.1:7001 --group 2 --to 3
  troupe transfer --at 127.0.0.1:7001 --from 2
)";

constexpr std::string_view upgrade_about = R"(troupe upgrade - finish an upgrade

An upgraded cluster writes only the old formats, so that its nodes can go back. This raises its feature level, and so turns
on what is new. Older releases then refuse the data directories, for good. Every member must be upgraded and connected.

Exit code 1 if it is refused, 3 if the node knows no leader, and 4 if nothing answers. Exit code 6 if it is partly done or
its outcome is unknown: the way back may be closed then. It is safe to give the command again.

example
  troupe upgrade finish --at 127.0.0.1:7001
)";

constexpr std::string_view member_about = R"(troupe member - change who belongs to a cluster, while it serves

usage: troupe member list
       troupe member add ID HOST:PORT [--learner]   gives a ticket, with which one new node joins
       troupe member remove ID                      its node ends, and its disk never returns
       troupe member promote ID                     gives a learner a vote
       troupe member replace ID [HOST:PORT]         removes a lost disk, and gives a ticket for the same id
       troupe member move ID HOST:PORT              notes its new address

Each needs --at. HOST:PORT is where the other nodes reach the member. A change needs a majority of the voters; without
one, see troupe recover. A new node catches up first, and then becomes a voter by itself. Listing it in --peers does not
add it. At a terminal, replace asks before it ends a healthy voter. In a sharded cluster, remove first moves the node's
shards to the others.

For a cluster that is embedded in a program, --at takes the addresses of its troupe::serve_http. Give that line's
admin_secret with --password-file, or one of its admin_certificates with --tls-cert.

The answer is done (exit code 0), not done (1; 4 if nothing listens), or unknown (6). After unknown, give the same command
again. A new ticket for an id replaces an unused one.

examples
  troupe member add 4 127.0.0.1:7104 --at 127.0.0.1:7001 --ticket node-4.ticket
  troupe node --join 127.0.0.1:7001 --ticket node-4.ticket --client 127.0.0.1:7004 --data data-4
  troupe status --at 127.0.0.1:7001 --wait
  troupe member remove 1 --at 127.0.0.1:7004
)";

constexpr std::string_view shard_about = R"(troupe shard - show or move the shards of a sharded cluster, while it serves

usage: troupe shard status             each group with its nodes, its leader and its shards, and the open moves
       troupe shard rebalance          gives each node a group to lead, and evens out the groups' bytes
       troupe shard move SHARD GROUP   moves one shard, and pins it: a rebalance moves it last
       troupe shard repair GROUP       brings back the shards of a group that has lost its majority for good

Each needs --at. A cluster that was founded with --sharded has 256 shards of 64 slots each. Each shard is in one Raft
group. Rebalance after troupe member add. troupe member remove and replace move the shards by themselves.

repair says what may be lost, and changes nothing without --accept-loss. With it, the missing nodes are removed from the
cluster, and the group's shards go on in new groups from the best copy that is left. If a disk can come back, start it instead.

rebalance, move and repair show their progress, and end when the shards have arrived. The moves go on if you stop the command.
Exit code 1 if it is refused, and 4 if nothing answers. Exit code 6 if the outcome is unknown, or the moves are stuck.
status exits with 3 if a group with shards has no leader.

examples
  troupe shard status --at 127.0.0.1:7001
  troupe shard rebalance --dry-run --at 127.0.0.1:7001
  troupe shard rebalance --at 127.0.0.1:7001
  troupe shard move 17 2 --at 127.0.0.1:7001
  troupe shard repair 4 --at 127.0.0.1:7001
)";

constexpr std::string_view cert_about = R"(troupe cert - make and revoke certificates for TLS

usage: troupe cert init [--cluster NAME]            a certificate authority: ca.crt, ca.key, ca.crl
       troupe cert node --id N [--hosts HOST,...]   node-N.crt and node-N.key
       troupe cert client --name NAME               NAME.crt and NAME.key, for nodes with --tls-auth-clients
       troupe cert revoke --name NAME               adds NAME.crt to ca.crl

All files are in --dir. Only you may read the keys, and no certificate or key is ever overwritten: to renew one, give
another --name. A node's certificate names its cluster and its id, and is good for no other node, and for no client.

examples
  troupe cert init
  troupe cert node --id 1 --hosts db1.example,10.0.0.1
  troupe node --config node.toml --tls-cert certs/node-1.crt --tls-key certs/node-1.key \
      --tls-ca certs/ca.crt --tls-crl certs/ca.crl
  redis-cli --tls --cacert certs/ca.crt -p 7001 ping
)";

constexpr std::string_view bench_about = R"(troupe bench - load a Redis-compatible server and tell how fast it is

Many clients send requests to a node, or to any other Redis server. Prints requests per second and latency percentiles.
Percentiles are at most 1 % too high. Failures are counted by their error text.
Ctrl-C ends it early and prints what was measured until then.

It writes into database 0 of the server: keys that begin with troupe-bench: and end with a number. With --workload get or
mixed it writes all of them before it measures. They stay there; `redis-cli -h HOST -p PORT --scan --pattern
'troupe-bench:*' | xargs -n 1000 redis-cli -h HOST -p PORT del` removes them.

Every node of a cluster serves all keys. A follower needs its leader for each request, and the figures show that.

Exit code 1 if a request failed or the rate was not reached, 3 if the node knows no leader, 4 if nothing answers.

examples
  troupe bench --at 127.0.0.1:7001
  troupe bench --at 127.0.0.1:7001 --workload set --clients 64 --pipeline 32
  troupe bench --at 127.0.0.1:7001 --rate 5000 --duration 60 --plot bench.svg
)";

constexpr std::string_view backup_about = R"(troupe backup - copy all keys of a serving cluster into a file

usage: troupe backup --at HOST:PORT[,...] FILE
       troupe backup --at HOST:PORT[,...] --keep N DIR    writes a dated file, and keeps the newest N
       troupe backup --verify FILE                        proves that the file restores; needs no cluster

The copy has every write that was acknowledged before it began, of all databases, and nothing that came after it was taken.
Clients go on meanwhile. The file is an RDB file of version 10: `troupe restore` reads it, and so do Redis from 7.0 on and
tools for its files. It is checked as it comes, durable when this ends, and readable by you alone.
It also has the replicated settings, and the users with the hashes of their passwords.
--keep spares the files of other clusters, and the last ones from before a loss of most data. It warns of them.

For a cluster that is embedded in a program, --at takes the addresses of its troupe::serve_http. Give that line's
admin_secret with --password-file, or one of its admin_certificates with --tls-cert. The file then has that program's
state, and only that program restores it. --verify checks its checksums, and --keep is refused.

Exit code 3 if there is no leader, 4 if nothing answers.

examples
  troupe backup --at 127.0.0.1:7001 /backup/$(date +%F).rdb
  (umask 077; troupe backup --at 127.0.0.1:7001 - | gzip > monday.rdb.gz)
  troupe backup --at 127.0.0.1:7001 --keep 7 /backup
)";

constexpr std::string_view import_about =
    R"(troupe import - copy a serving Redis or Valkey into a cluster, and follow its writes

usage: troupe import --from HOST:PORT --at HOST:PORT[,...] [--finish] [--flush]
       troupe import --at HOST:PORT[,...] --abort

It connects to the source as a replica, loads its RDB file, and then executes each of its writes exactly once.
Meanwhile the cluster serves reads, refuses writes, and lets no key expire. The cluster must be empty at first.
To switch, stop the source's clients, send it CLIENT PAUSE 600000 WRITE, run --finish, and point the clients at the cluster.
--finish waits while the source shows that it is not paused, and has clients. Under Sentinel, first suspend failovers.
After a failure, run it again without --flush. It resumes, or explains why it must begin again with --flush.
For a node of a Redis Cluster, all its masters are followed. No slot may move meanwhile.

Exit code 1 if the import cannot go on, 3 if there is no leader, 4 if the source or the cluster does not answer.

examples
  troupe import --from 127.0.0.1:6379 --at 127.0.0.1:7001,127.0.0.1:7002,127.0.0.1:7003
  troupe import --from 127.0.0.1:6379 --at 127.0.0.1:7001 --finish
)";

constexpr std::string_view restore_about =
    R"(troupe restore - write the keys of a file into a running cluster, or a new one

usage: troupe restore FILE --at HOST:PORT[,...]
       troupe restore FILE --data DIR [--data DIR]...     founds a cluster, with one member for each DIR

FILE is one of `troupe backup`, or the dump.rdb of Redis up to 8.8 or of Valkey. All of it is read and checked before anything
is written. An append-only file is refused: `redis-cli --rdb dump.rdb` gets a whole file from a running Redis.
Keys keep their deadlines: those whose time is over by now are left out. Clients see each key once it is whole, so
let yours wait. Each run with --data founds a separate cluster: run it once, and move the directories to their machines.
With --at, the backup's users need --users, unless the cluster has never changed any. They are written last.
Those that the cluster has already stay, but for a `default` without password or limit. --users --replace sets them back.
The keys must fit below maxmemory. An empty cache takes what it can hold, and the rest is counted as left out.
--data applies the replicated settings of a backup, such as maxmemory-policy. --at only names those that differ.
After troupe shard repair, --shards RANGES --replace fills only the shards that have lost their data.

Exit code 3 if there is no leader, 4 if nothing answers.

examples
  troupe restore --at 127.0.0.1:7001 /backup/monday.rdb
  redis-cli -p 6379 save; troupe restore --at 127.0.0.1:7001 /var/lib/redis/dump.rdb
  troupe restore /backup/monday.rdb --data /new/1 --data /new/2 --data /new/3
)";

constexpr std::string_view log_about = R"(troupe log - look at a node's data directory, without touching it

usage: troupe log verify DIR [--output table|json]
       troupe log dump DIR

DIR is what the node is given as --data. Nothing is written and no lock is taken: damaged directories can be looked at, and
those of running nodes.

verify
  Reads all of it as a start of the node would, and says what that would make of it:
    intact    all is as it was written
    torn      not all is, and a start makes up for it: it undoes a write that a crash cut short and nobody had been told
              of, rewrites a bad copy of votes or hint from the other, passes over a bad snapshot that it can do without
    suspect   what is bad cannot have been left by a crash, and may have been acknowledged: a start refuses,
              or has its leader repair it where two others or more are members
    corrupt   something that was durable is lost or changed, or is not this node's: a start refuses; it keeps the
              good part and has its leader repair it where two others or more are members, and only records are bad
  Then how many records of the log are good (in front of the damage, if there is any), every snapshot, good or bad, and
  what is wrong: file, offset and, where it is about a record, its lsn (log sequence number: 1, 2, 3 ... from the first
  record on). A line `loss` says that a start has cut off damage, and that a leader has not repaired it yet: the node
  cannot vote or lead, whatever the verdict on what is there now. --output json prints the same in one line: {"verdict",
  "records", "snapshots": [{"file", "group", "index", "term", "bytes", "good"}],
  "problems": [{"file", "offset", "lsn", "reason"}], "losses": [{"group", "loss"}]}

dump
  A line for each record of the log, for each group's vote, for the hint and for each snapshot, as far as they can be
  read; goes on behind what is damaged. Bytes of a snapshot are those of its file; `troupe status` counts the content.

exit codes
  0  intact or torn; dump: nothing is damaged
  1  it cannot be read, for lack of permission
  2  usage: a word is wrong, or DIR is no data directory
  5  suspect or corrupt; dump: something is damaged

examples
  troupe log verify /var/lib/troupe
  troupe log verify /var/lib/troupe --output json
  troupe log dump /var/lib/troupe | grep kind=start
)";

constexpr std::string_view recover_about =
    R"(troupe recover - what is left of a cluster, by the disks that are left, and a new cluster of it

usage: troupe recover --dry-run DIR... [--output table|json]
       troupe recover --to NEW [--to NEW]... DIR... [--accept-loss]
       troupe recover --to-backup FILE DIR... [--accept-loss]

DIR is what a node was given as --data, or a copy of it. Name all that are left of one cluster.

--dry-run
Changes nothing: nothing is written, and no lock is taken. Damaged directories can be looked at. So can that of a node that
runs: it is told as it was at one moment, and the command says so; stop the node before you copy its directory.

It shows a line for each directory:
  node, disk  whose it is: the id of the node, and the random name that its disk got when it was first used
  term, index the last entry of its log, as far as that can be read
  written     when the leader of that time wrote that entry, by that machine's clock. Copying does not change it
  snapshot    the last entry whose effect is in the newest good snapshot
  state       sound; damaged; changing (its node writes faster than one can read); unused (never part of a cluster)
Then, in sentences: what is damaged and what follows from it, which members are missing, which directories are older copies,
or the same disk twice, or another cluster's.

The best copy is the one whose last entry has the highest term, and of those the highest index. An acknowledged write is on
the disks of a majority. So if there are undamaged copies of enough members (2 of 3, 3 of 5), the best one has everything
that was acknowledged until the first of them was taken. The command names them, and a time that is no later. With fewer,
nobody can know what is missing.

--output json prints it in one line: {"complete", "complete_until", "best", "clusters", "missing", "needed", "sound",
"directories": [{"directory", "node", "disk", "cluster", "cluster_id", "members", "last": {"term", "index", "time"},
"snapshot": {"term", "index"}, "state", "outdated", "used_by", "problems": [{"file", "offset", "reason"}]}], "findings"}.
Times are in seconds since 1970; what is not known is null.

--to NEW
Makes a new cluster of the best copy. Each NEW is a directory that is empty or not there yet, and becomes the data directory
of one member. One is enough, because others can join it (troupe member add). They keep
the ids of the old members, lowest first, and the cluster its name, so that the old settings fit; all have the same data.
Move each to its machine, and start all.
The effects of an embedded cluster go on with higher ids, which needs the library of release 0.9. A note says so first.

No node starts on the given directories any more, whatever its release; `recover` can still read them. Where one cannot be
written, such as on a backup, it says so. Members that were not named are not stopped: a majority of those, started, is the
old cluster. The given directories are marked in their file `identity`, so never put an earlier one back.

--to-backup FILE
Replays the best log of each group, and writes a backup into the new file FILE. It needs no password, and changes no DIR.
Use it for a sharded cluster, or if nobody can log in. Found a new cluster, and fill it with troupe restore --at. Without
--accept-loss it writes nothing unless enough sound copies of every group are there. Stop the nodes first.

--accept-loss
Does that though nobody can know what is missing, or though a new cluster was made of one of the directories before: what
that one has done since will not be there. Without it such a command changes nothing.

exit codes
  0  the best copy has everything that was acknowledged before the time that is named; --to: the new cluster is made
  1  a directory cannot be read, for lack of permission, or the output cannot be written
  2  usage: a word is wrong, or a path is no data directory
  4  there is a best copy, and too few sound ones to know what is missing in it
  5  nothing can be had back, the directories are of several clusters, a newer program wrote one, or a node uses one of
     which a new cluster is to be made

examples
  troupe recover --dry-run /mnt/node-1 /mnt/node-3
  troupe recover --dry-run /backup/monday/* --output json
  troupe recover --to /new/1 --to /new/2 --to /new/3 /mnt/node-1 /mnt/node-3
)";

constexpr std::string_view sim_about =
    R"(troupe sim - play whole clusters on a virtual clock, with everything going wrong, and judge them

usage: troupe sim [--seeds N] [--seed N] [--hours H] [--peers N] [--faults KINDS] ...

A run is a cluster of the very actors, logs and recovery that `troupe node` runs, with clients, over a simulated network and
simulated disks, in one thread. One seed decides everything: bounds and timeouts, who is heard when, what goes wrong. In the
first phase anything may go wrong and no promise may be broken; in the second a connected quorum is healed, the rest is left
as broken as it is, and the quorum must elect, serve and agree in time.

Ends with one line: seeds=N violations=N virtual_s=N trace=HASH. The hash is of everything that happened: equal for equal
command lines and programs.

exit codes
  0  nothing was broken
  1  a promise was broken, or --coverage or --pairs shows a gap
  2  usage

examples
  troupe sim
  troupe sim --seeds 1000 --hours 0.1 --peers 5 --faults network,crash
  troupe sim --seed 42 --print-run | less
  troupe sim --scenario stage/scenarios/figure-8-overwritten.scenario --out .
  troupe sim --seed 42 --plan ./troupe-sim-42.plan
)";

// Text in lines of at most 100 columns, each behind `indent` spaces.
void wrap(std::ostream& out, std::string_view text, std::size_t indent) {
  std::istringstream words{std::string{text}};
  std::string word;
  std::size_t column = 0;
  while (words >> word) {
    if (column + 1 + word.size() > 100 || column == 0) {
      out << (column == 0 ? "" : "\n") << std::string(indent, ' ') << word;
      column = indent + word.size();
    } else {
      out << ' ' << word;
      column += 1 + word.size();
    }
  }
  out << '\n';
}

void describe(std::ostream& out, const setting& each) {
  out << "  " << each.flag() << (each.value_name.empty() ? "" : " ") << each.value_name;
  if (each.required)
    out << "  (required)";
  else if (!each.fallback.empty() && each.form != setting::shape::toggle)
    out << "  (default: " << each.fallback << ')';
  out << '\n';
  wrap(out, each.help, 6);
}

std::string_view about_verb(verb which) {
  switch (which) {
  case verb::node: return node_about;
  case verb::demo: return demo_about;
  case verb::status: return status_about;
  case verb::bench: return bench_about;
  case verb::backup: return backup_about;
  case verb::restore: return restore_about;
  case verb::transfer: return transfer_about;
  case verb::cert: return cert_about;
  case verb::member: return member_about;
  case verb::upgrade: return upgrade_about;
  case verb::import: return import_about;
  case verb::shard: return shard_about;
  case verb::log: return log_about;
  case verb::recover: return recover_about;
  case verb::sim: return sim_about;
  case verb::play: return play_about;
  }
  return "";
}

// A TOML basic string.
std::string toml_string(std::string_view text) {
  std::string result = "\"";
  while (!text.empty()) {
    const auto next = first_character(text);
    text.remove_prefix(next.bytes.size());
    if (next.is_control())
      result += fmt::format("\\u{:04x}", std::uint32_t{next.code.value_or(0)});
    else
      result.append(next.code == U'"' || next.code == U'\\' ? "\\" : "") += next.bytes;
  }
  return result + '"';
}

} // namespace

std::string general_help() {
  return std::string{about} + std::string{precedence} + std::string{exit_codes};
}

std::string verb_help(verb which, bool shows_all) {
  std::ostringstream out;
  out << about_verb(which);
  std::string section;
  const auto table = settings_of(which);
  for (const auto& each : table) {
    if (each.is_advanced && !shows_all)
      continue;
    if (each.section != section)
      out << '\n' << (section = each.section) << '\n';
    describe(out, each);
  }
  out << "\nAlways\n";
  if (!takes_only_flags(which))
    out << "  --config FILE\n      A TOML file with settings.\n"
           "  --print-config\n      Show every value with where it came from, and end.\n";
  if (which == verb::node)
    out << "  --as-defaults\n      Let variables and the file override the settings' flags. The image's default "
           "command has it.\n";
  out << "  --help, -h\n      Show the help.\n";
  if (std::ranges::any_of(table, &setting::is_advanced))
    out << "  --help-all\n      Show the help with all " << table.size() << " settings.\n";
  if (!takes_only_flags(which)) // The others list exit codes of their own.
    out << precedence << exit_codes;
  return out.str();
}

std::string printed_config(verb which, const std::vector<resolved_value>& values) {
  std::ostringstream out;
  out << "# troupe " << name_of(which) << ": the values that count, and where each came from\n";
  for (const auto& each : values) {
    if (each.from == source::none) {
      out << "# " << each.of->name << ": not set" << (each.of->required ? ", required" : "") << '\n';
      continue;
    }
    if (each.of->is_secret) {
      out << "# " << each.of->name << ": set and not shown, from " << each.source_words() << '\n';
      continue;
    }
    // A count as TOML writes it: without zeros in front, and not beyond its integers.
    const auto count = each.of->form == setting::shape::count ? parse_count(each.text) : std::nullopt;
    const auto text = count ? std::to_string(*count) : each.text;
    const auto bare =
        each.of->form == setting::shape::toggle || (count && *count <= std::numeric_limits<std::int64_t>::max());
    out << each.of->name << " = " << (bare ? text : toml_string(text)) << " # " << each.source_words() << '\n';
  }
  return out.str();
}

} // namespace troupe
