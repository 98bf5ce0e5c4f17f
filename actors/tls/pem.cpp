#include "actors/tls/pem.hpp"

#include "actors/support/shell_word.hpp"

#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <ctime>
#include <fstream>
#include <iterator>

namespace troupe::tls {

namespace {

constexpr off_t most_file_bytes = off_t{16} << 20;

/// Without it OpenSSL would ask at the terminal.
int no_passphrase(char*, int, int, void*) {
  return -1;
}

/// Files that went through editors, mail or YAML have other line ends, indented lines, or byte-order marks. PEM is
/// ASCII, so dropping all other bytes also reads UTF-16.
owned<BIO> reader_of(const pem_file& file) {
  std::string text;
  for (const char each : file.text) {
    const bool begins_line = text.empty() || text.back() == '\n';
    if ((each == '\r' || each == '\n') && !begins_line)
      text += '\n';
    else if ((each > ' ' && each <= '~') || (each == ' ' && !begins_line))
      text += each;
    if (text.ends_with("----------")) // `cat` has joined two files, and the first had no last line end.
      text.insert(text.size() - 5, "\n");
  }
  owned<BIO> reader{BIO_new(BIO_s_mem())};
  BIO_write(reader.get(), text.data(), static_cast<int>(text.size()));
  BIO_set_mem_eof_return(reader.get(), 0);
  return reader;
}

template <class T>
std::vector<owned<T>> all_in(const pem_file& file, T* (*read)(BIO*, T**, pem_password_cb*, void*),
                             const std::string& kind, const std::string& label) {
  const auto reader = reader_of(file);
  std::vector<owned<T>> all;
  ERR_clear_error();
  while (auto* one = read(reader.get(), nullptr, no_passphrase, nullptr))
    all.emplace_back(one);
  const bool is_at_end = ERR_GET_REASON(ERR_peek_last_error()) == PEM_R_NO_START_LINE;
  const auto why = take_error();
  if (!is_at_end)
    throw tls_error{file.path + ": " + kind + " " + std::to_string(all.size() + 1) + " is damaged (" + why
                    + "); copy the file again"};
  if (all.empty())
    throw tls_error{file.path + " holds no " + kind + "; give a PEM file, which has a line -----BEGIN " + label
                    + "-----"};
  return all;
}

} // namespace

pem_file read_pem_file(const std::string& path) {
  if (path.empty())
    return {};
  struct stat found {};
  if (::stat(path.c_str(), &found) == 0 && (!S_ISREG(found.st_mode) || found.st_size > most_file_bytes))
    throw tls_error{path + " is no regular file, or larger than 16 MiB; give a PEM file"};
  std::ifstream in{path, std::ios::binary};
  if (!in)
    throw tls_error{path + " cannot be read: " + std::strerror(errno)};
  return {path, {std::istreambuf_iterator<char>{in}, {}}};
}

static bool is_mounted_read_only(const std::string& path) {
  struct statvfs found {};
  return ::statvfs(path.c_str(), &found) == 0 && (found.f_flag & ST_RDONLY) != 0;
}

static bool is_open_to_others(const std::string& path) {
  struct stat found {};
  if (::stat(path.c_str(), &found) != 0 || !S_ISREG(found.st_mode))
    return false;
  // Root may hand a secret to a service through a group. Kubernetes mounts a Secret so, also for a pod that runs as
  // root.
  const mode_t allowed = found.st_uid == 0 && (::geteuid() != 0 || is_mounted_read_only(path)) ? S_IRGRP : 0;
  return (found.st_mode & (S_IRWXG | S_IRWXO) & ~allowed) != 0;
}

pem_file read_key_file(const std::string& path) {
  auto file = read_pem_file(path);
  if (!is_open_to_others(path))
    return file;
  static_cast<void>(key_in(file)); // If it is the wrong file, that is the thing to say.
  throw tls_error{
      path + " is given as a private key, and others can read or write it; run: " + command_to_hide(path)
      + (is_mounted_read_only(path) ? "; for a Kubernetes Secret, set defaultMode: 0440 and an fsGroup" : "")};
}

// After chmod alone, a service could no longer read a file that another user owns.
std::string command_to_hide(const std::string& path) {
  struct stat found {};
  const auto user = ::geteuid();
  const bool needs_chown = user != 0 && ::stat(path.c_str(), &found) == 0 && found.st_uid != user;
  return (needs_chown ? "chown " + std::to_string(user) + ' ' + shell_word(path) + " && " : "") + "chmod 600 "
      + shell_word(path);
}

std::vector<owned<X509>> certificates_in(const pem_file& file) {
  return all_in(file, PEM_read_bio_X509, "certificate", "CERTIFICATE");
}

std::vector<owned<X509_CRL>> revocation_lists_in(const pem_file& file) {
  return all_in(file, PEM_read_bio_X509_CRL, "revocation list", "X509 CRL");
}

owned<EVP_PKEY> key_in(const pem_file& file) {
  owned<EVP_PKEY> key{PEM_read_bio_PrivateKey(reader_of(file).get(), nullptr, no_passphrase, nullptr)};
  ERR_clear_error();
  if (key)
    return key;
  if (file.text.find("ENCRYPTED") != std::string::npos)
    throw tls_error{file.path + " has a passphrase; make a copy without: openssl pkey -in " + shell_word(file.path)
                    + " -out NEW"};
  throw tls_error{file.path + " holds no private key; give a PEM file, which has a line -----BEGIN PRIVATE KEY-----"};
}

std::vector<std::string> uris_of(const X509& certificate) {
  const owned<GENERAL_NAMES> names{
      static_cast<GENERAL_NAMES*>(X509_get_ext_d2i(&certificate, NID_subject_alt_name, nullptr, nullptr))};
  std::vector<std::string> uris;
  for (int i = 0; i < sk_GENERAL_NAME_num(names.get()); ++i)
    if (const auto* name = sk_GENERAL_NAME_value(names.get(), i); name->type == GEN_URI)
      uris.emplace_back(reinterpret_cast<const char*>(ASN1_STRING_get0_data(name->d.ia5)),
                        static_cast<std::size_t>(ASN1_STRING_length(name->d.ia5)));
  return uris;
}

std::int64_t expiry_of(const X509& certificate) {
  std::tm end{};
  return ASN1_TIME_to_tm(X509_get0_notAfter(&certificate), &end) == 1 ? ::timegm(&end) : 0;
}

} // namespace troupe::tls
