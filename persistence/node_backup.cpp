#include "persistence/node_backup.hpp"

#include "messages/disk_space.hpp"
#include "messages/program_version.hpp"
#include "messages/single_entry.hpp"
#include "messages/snapshot_content.hpp"
#include "messages/wire.hpp"
#include "persistence/new_members.hpp"
#include "persistence/snapshot_file.hpp"

#include <algorithm>
#include <filesystem>
#include <memory>
#include <random>
#include <set>
#include <stdexcept>

namespace troupe {

namespace {

disk_identity owner_of_backups() {
  return {uuid_of_name("backup"), {}, nobody};
}

std::string_view magic_of(backup_kind kind) {
  return kind == backup_kind::node ? snapshot_magic : "TROUPLOG";
}

snapshot_header header_of_backup(backup_kind kind, const snapshot_mark& mark) {
  return {.owner = owner_of_backups(), .group = {}, .at = mark.at, .time = mark.time, .magic = magic_of(kind)};
}

void require_new_directories(file_system& files, const std::map<peer_id, std::string>& members) {
  if (members.empty() || members.contains(nobody))
    throw std::invalid_argument{"restore: name at least one member; ids count from 1"};
  std::set<std::filesystem::path> seen;
  for (const auto& [id, directory] : members) {
    if (directory.empty() || !seen.insert(weakly_canonical(std::filesystem::absolute(directory)) / "").second)
      throw std::invalid_argument{"restore: node " + std::to_string(id.value()) + " needs a directory of its own"};
    if (const auto why = why_not_new(files, directory))
      throw storage_error{directory, *why, damage::none};
  }
}

/// Opens the file, and checks all its bytes.
std::shared_ptr<snapshot_file> open_node_backup(file_system& files, const std::string& path, backup_kind kind) {
  const auto refuse = [&](const std::string& why) { throw storage_error{path, why, damage::none}; };
  const std::string remedy =
      kind == backup_kind::node ? "; give a file of node::backup" : "; give a file of durable_peer::backup";
  std::string magic(8, '\0');
  magic.resize(files.open(path, open_mode::read)->read_at(0, magic));
  if (magic.starts_with("REDIS"))
    refuse("is an RDB file, as the server's backups are" + remedy);
  const auto found = backup_kind_of(magic);
  if (!found)
    refuse("does not begin as a backup" + remedy + ", uncompressed");
  if (found != kind)
    refuse(kind == backup_kind::node ? "is a durable peer's backup; restore it with durable_peer::restore"
                                     : "is a node's backup, or a snapshot of a data directory" + remedy);
  try {
    auto opened = std::make_shared<snapshot_file>(files, path, owner_of_backups(), magic_of(kind));
    opened->verify();
    return opened;
  } catch (const damaged_snapshot& found) {
    throw storage_error{path, found.offset(), found.reason() + ". Copy it again, or use another backup"};
  } catch (const storage_error& found) {
    if (found.offset()) // Only a wrong owner is reported without an offset.
      throw;
    throw storage_error{path, "is a snapshot of a data directory, and no backup; see troupe recover", damage::none};
  }
}

void require_readable_by(const state_machine* program, const snapshot_head& head, const std::string& path) {
  const auto refuse = [&](const std::string& why) { throw storage_error{path, why, damage::none}; };
  if (level_in(head.level) > highest_feature_level)
    refuse("needs feature level " + std::to_string(level_in(head.level)) + ". Run a newer release");
  if (program == nullptr)
    return;
  const auto version = version_in(head.level);
  if (version > program->highest_program_version())
    refuse("needs program version " + std::to_string(version) + ". Restore it with the program that wrote it");
  const auto own = program->saved_layout(version);
  if (!own.empty() && (head.layout.empty() || std::ranges::mismatch(head.layout, own).in1 != head.layout.end()))
    refuse("holds a state with other fields than this program's. Restore it with the program that wrote it");
}

/// Returns the content of a snapshot for the new `members`.
std::unique_ptr<chunk_source> with_members(const std::shared_ptr<snapshot_reader>& source,
                                           const std::map<peer_id, std::string>& members) {
  auto state = std::make_shared<snapshot_state>(source);
  auto head = state->head();
  head.members = {};
  for (const auto& each : members)
    head.members.incoming.push_back(each.first);
  head.changed_members.reset();
  head.sessions = {};
  return std::make_unique<snapshot_content>(encode(head), std::move(state));
}

/// A durable peer's backup. As a `snapshot_reader`, it reads the service's snapshot.
class peer_backup final : public snapshot_reader {
public:
  peer_backup(file_system& files, const std::string& path)
      : path_{path}, file_{open_node_backup(files, path, backup_kind::durable_peer)}, mark_{file_->mark()} {
    const auto head = file_->read(0, head_bytes);
    wire_reader in{head};
    last_ = log_index{in.take<std::uint64_t>()};
    mark_.size_bytes = in.take<std::uint64_t>();
    require(in.complete() && mark_.size_bytes <= file_->mark().size_bytes - head_bytes
            && has_snapshot() == (mark_.size_bytes > 0));
  }

  [[nodiscard]] const snapshot_mark& mark() const override { return mark_; }
  [[nodiscard]] std::string read(std::uint64_t offset, std::size_t max_bytes) override {
    const auto left = mark_.size_bytes - std::min(offset, mark_.size_bytes);
    return file_->read(head_bytes + offset, std::min<std::uint64_t>(max_bytes, left));
  }

  [[nodiscard]] bool has_snapshot() const { return mark_.at.index != log_index{}; }
  [[nodiscard]] log_index last() const { return last_; }

  /// Passes the batches behind the snapshot to `take`, some megabytes at a time.
  void read_batches(const std::function<void(std::vector<entry_batch>)>& take) {
    constexpr std::size_t bytes_at_once = std::size_t{1} << 20;
    auto before = mark_.at;
    for (auto at = head_bytes + mark_.size_bytes; at < file_->mark().size_bytes;) {
      std::vector<entry_batch> batches;
      for (const auto end = std::min(at + bytes_at_once, file_->mark().size_bytes); at < end;) {
        before = batches.emplace_back(batch_at(at, before)).last_position();
        at += batch_head_bytes + batches.back().size_bytes();
      }
      take(std::move(batches));
    }
    require(before.index == last_);
  }

private:
  static constexpr std::size_t head_bytes = 16;
  static constexpr std::size_t batch_head_bytes = 28;

  [[nodiscard]] entry_batch batch_at(std::uint64_t offset, log_position before) {
    const auto head = file_->read(offset, batch_head_bytes);
    wire_reader in{head};
    const term_number term{in.take<std::uint64_t>()};
    const auto time = static_cast<std::int64_t>(in.take<std::uint64_t>());
    const auto count = in.take<std::uint32_t>();
    const auto checksum = in.take<std::uint32_t>();
    shared_bytes payload{file_->read(offset + batch_head_bytes, in.take<std::uint32_t>())};
    auto batch = entry_batch::verify(term, before.index.next(), count, time, checksum, std::move(payload));
    require(in.complete() && batch && term >= before.term);
    return *std::move(batch);
  }

  void require(bool holds) const {
    if (!holds)
      throw storage_error{path_, "has right checksums, but holds no whole log. Use another backup", damage::none};
  }

  std::string path_;
  std::shared_ptr<snapshot_file> file_;
  snapshot_mark mark_;
  log_index last_;
};

/// The old members must not return in the new cluster. A configuration entry is alone in its batch.
entry_batch without_members(entry_batch batch) {
  if ((*batch.begin()).kind != entry_kind::configuration)
    return batch;
  return entry_batch::stamp(single_entry(entry_kind::no_op), batch.term(), batch.first(), batch.leader_time());
}

} // namespace

std::optional<backup_kind> backup_kind_of(std::string_view first_bytes) {
  for (const auto each : {backup_kind::node, backup_kind::durable_peer})
    if (first_bytes.starts_with(magic_of(each)))
      return each;
  return std::nullopt;
}

std::string encode_peer_backup_head(log_index last, std::uint64_t snapshot_bytes) {
  std::string head;
  wire_writer{head}.put(last.value()).put(snapshot_bytes);
  return head;
}

void put_backup_batch(std::string& out, const entry_batch& batch) {
  wire_writer{out}
      .put(batch.term().value())
      .put(static_cast<std::uint64_t>(batch.leader_time()))
      .put(batch.count())
      .put(batch.checksum())
      .put(static_cast<std::uint32_t>(batch.size_bytes()));
  out += batch.payload().view();
}

void require_new_backup_path(file_system& files, const std::string& path) {
  if (path.empty())
    throw std::runtime_error{"the backup's path is empty"};
  if (files.exists(path))
    throw std::runtime_error{path + " exists, and a backup overwrites nothing; name a new file"};
}

void write_node_backup(file_system& files, const std::string& path, const snapshot_mark& mark, chunk_source& content,
                       bool keeps_margin, backup_kind kind) {
  const auto draft = path + '.' + std::to_string(std::random_device{}()) + ".tmp";
  const auto sink = create_snapshot_file(files, path, draft, header_of_backup(kind, mark));
  std::uint64_t written_bytes = 0;
  for (auto chunk = content.next_chunk(); !chunk.empty(); chunk = content.next_chunk()) {
    if (keeps_margin)
      require_margin(sink->free_bytes(), written_bytes, chunk.size());
    sink->append(chunk);
    written_bytes += chunk.size();
  }
  require_new_backup_path(files, path); // Another backup may have taken the name meanwhile.
  sink->finish();
}

std::unique_ptr<chunk_source> backup_file_bytes(backup_kind kind, const snapshot_mark& mark,
                                                std::shared_ptr<chunk_source> content) {
  return snapshot_file_bytes(header_of_backup(kind, mark), std::move(content));
}

log_index check_backup(file_system& files, const std::string& path, backup_kind kind) {
  if (kind == backup_kind::node)
    return open_node_backup(files, path, kind)->mark().at.index;
  peer_backup source{files, path};
  source.read_batches([](const std::vector<entry_batch>&) {});
  return source.last();
}

log_index restore_node_backup(file_system& files, const std::string& path,
                              const std::map<peer_id, std::string>& members, const std::string& cluster,
                              const state_machine* program) {
  require_new_directories(files, members);
  const auto source = open_node_backup(files, path, backup_kind::node);
  const auto head = snapshot_state{source}.head();
  require_readable_by(program, head, path);
  const auto& mark = source->mark();
  found_on_snapshot(
      files, members, cluster, mark, head.level, [&] { return with_members(source, members); },
      id_floor_entry(mark.at, mark.time, system_time()));
  return mark.at.index;
}

// All members get the same log. So the first leader commits all of it, and no entry can be replaced.
log_index restore_peer_backup(file_system& files, const std::string& path,
                              const std::map<peer_id, std::string>& members, const std::string& cluster) {
  require_new_directories(files, members);
  const auto source = std::make_shared<peer_backup>(files, path);
  found_on_log(files, members, cluster, 1, [&](first_log& log) {
    if (source->has_snapshot())
      log.begin_behind(source->mark(), *with_members(source, members));
    source->read_batches([&](std::vector<entry_batch> batches) {
      for (auto& each : batches)
        each = without_members(std::move(each));
      log.append(std::move(batches));
    });
  });
  return source->last();
}

} // namespace troupe
