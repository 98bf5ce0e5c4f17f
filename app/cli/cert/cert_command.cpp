#include "app/cli/cert/cert_command.hpp"

#include "actors/support/shell_word.hpp"
#include "actors/tls/authority.hpp"
#include "actors/tls/names.hpp"
#include "app/cli/backup/backup_file.hpp"

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <ctime>
#include <filesystem>
#include <iostream>

namespace troupe {

namespace {

namespace fs = std::filesystem;

/// The authority's directory, locked: two revocations at once must not lose one.
class cert_directory {
public:
  explicit cert_directory(const std::string& path)
      : path_{path}, descriptor_{::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC)} {
    ::flock(descriptor_, LOCK_EX); // If there is no directory, reading or writing says so.
  }
  cert_directory(const cert_directory&) = delete;
  cert_directory& operator=(const cert_directory&) = delete;
  ~cert_directory() { ::close(descriptor_); }

  [[nodiscard]] std::string operator/(const std::string& name) const { return path_ / name; }
  [[nodiscard]] bool has(const std::string& name) const { return fs::exists(fs::symlink_status(path_ / name)); }

  [[nodiscard]] cert::key_pair authority() const {
    if (!has("ca.crt"))
      throw tls_error{*this / "ca.crt" + " is not there; run troupe cert init first, or name its directory with --dir"};
    return {tls::read_pem_file(*this / "ca.crt"), tls::read_key_file(*this / "ca.key")};
  }

  /// Writes none if one of them is there.
  void add(const std::vector<tls::pem_file>& files, const std::string& other_flag) const {
    for (const auto& each : files)
      if (has(each.path))
        throw tls_error{*this / each.path + " is there already, and is not overwritten; give another " + other_flag};
    for (const auto& each : files)
      write(each);
  }

  void replace(const tls::pem_file& file) const {
    const auto draft = file.path + ".new";
    fs::remove(path_ / draft);
    write({draft, file.text});
    fs::rename(path_ / draft, path_ / file.path);
    if (::fsync(descriptor_) != 0 && errno != EINVAL)
      throw tls_error{*this / file.path + ": its folder cannot be synced; check that disk, and run the command again"};
  }

private:
  void write(const tls::pem_file& file) const {
    backup::backup_file to{*this / file.path};
    if (!to.trouble().empty() || !to.write(file.text) || !to.finish())
      throw tls_error{to.trouble()};
    if (!file.path.ends_with(".key"))
      fs::permissions(path_ / file.path, fs::perms::group_read | fs::perms::others_read, fs::perm_options::add);
  }

  fs::path path_;
  int descriptor_;
};

/// It begins an hour ago, for machines whose clocks are behind.
cert::validity from_now(std::uint64_t days, std::uint64_t usual_days) {
  const auto now = std::time(nullptr);
  return {now - 3600, now + 86'400 * static_cast<std::int64_t>(days != 0 ? days : usual_days)};
}

void make_authority(const cert_settings& settings) {
  fs::create_directories(settings.directory);
  const cert_directory in{settings.directory};
  const auto cluster = settings.cluster.empty() ? "troupe" : settings.cluster;
  const auto valid = from_now(settings.days, 3650);
  const auto made = cert::new_authority(cluster, valid);
  in.add({made.key, made.certificate, cert::revoke(made, {}, {}, valid.from)}, "--dir");
  std::cout << "made the authority of the cluster " << cluster << ", valid until " << tls::date_of(valid.until)
            << "\n  " << in / "ca.crt"
            << "  for every node and client (--tls-ca)\n  " << in / "ca.crl"
            << "  for every node (--tls-crl); nothing is revoked yet\n  " << in / "ca.key"
            << "  for nobody: whoever has it can join the cluster\n";
}

void make_certificate(const cert_settings& settings) {
  const cert_directory in{settings.directory};
  const auto authority = in.authority();
  const auto cluster = settings.cluster.empty() ? cert::cluster_of(authority) : settings.cluster;
  if (cluster.empty())
    throw tls_error{authority.certificate.path + " names no cluster; give --cluster NAME"};
  cert::subject whom{settings.name, tls::client_uri(cluster, settings.name)};
  if (settings.action == "node") {
    whom = {settings.name.empty() ? "node-" + std::to_string(settings.id) : settings.name,
            tls::node_uri(cluster, peer_id{settings.id}), settings.hosts};
    whom.hosts.insert(whom.hosts.end(), {"localhost", "127.0.0.1", "::1"});
  }
  auto valid = from_now(settings.days, 730);
  valid.until = std::min(valid.until, tls::credentials{authority.certificate, authority.key, {}}.expires_at());
  if (valid.until <= std::time(nullptr))
    throw tls_error{authority.certificate.path + " has expired; make a new authority with troupe cert init --dir NEW"};
  const auto made = cert::issue(authority, whom, valid);
  in.add({made.key, made.certificate}, "--name");
  std::cout << "made " << whom.uri << ", valid until " << tls::date_of(valid.until) << "\n  --tls-cert "
            << shell_word(in / made.certificate.path) << " --tls-key " << shell_word(in / made.key.path) << " --tls-ca "
            << shell_word(in / "ca.crt") << (in.has("ca.crl") ? " --tls-crl " + shell_word(in / "ca.crl") : "") << '\n';
}

void revoke_certificate(const cert_settings& settings) {
  const cert_directory in{settings.directory};
  const auto authority = in.authority();
  const auto revoked = tls::read_pem_file(in / (settings.name + (settings.name.ends_with(".crt") ? "" : ".crt")));
  const auto earlier = tls::read_pem_file(in.has("ca.crl") ? in / "ca.crl" : "");
  in.replace(cert::revoke(authority, earlier, revoked, std::time(nullptr)));
  std::cout << "revoked " << revoked.path << "; now copy " << in / "ca.crl"
            << " to every node's --tls-crl, and send SIGHUP\n";
}

} // namespace

exit_code run_cert(const cert_settings& settings) {
  try {
    if (settings.action == "init")
      make_authority(settings);
    else if (settings.action == "revoke")
      revoke_certificate(settings);
    else
      make_certificate(settings);
    return exit_code::ok;
  } catch (const tls_error& wrong) {
    std::cerr << "troupe cert: " << wrong.what() << '\n';
  } catch (const fs::filesystem_error& wrong) {
    std::cerr << "troupe cert: " << wrong.path1().string() << ": " << wrong.code().message()
              << "; give another --dir\n";
  }
  return exit_code::failed;
}

} // namespace troupe
