#!/usr/bin/env bash
# usage: plugin.sh COMPILER PREFIX DIRECTORY FLAGS
# Links all installed archives into a shared object. A program loads that with dlopen, and runs a node in it.
set -euo pipefail
compiler=$1 prefix=$2 work=$3
read -ra flags <<<"$4"
export PKG_CONFIG_PATH
PKG_CONFIG_PATH=$(dirname "$(find "$prefix" -name troupe.pc)")
read -ra compile <<<"$(pkg-config --cflags troupe)"
read -ra link <<<"$(pkg-config --libs troupe)"
mkdir -p "$work"
cd "$work"
rm -rf data

cat >plugin.cpp <<'END'
#include <troupe/node.hpp>
thread_local char scratch[1 << 16]; // With the model initial-exec in the library, dlopen would find no space for this.
struct echo : troupe::state_machine {
  std::size_t apply(std::span<const troupe::command> all, troupe::answer_list& out) override {
    return out.add(all[0].content), 1;
  }
  void query(std::string_view, troupe::answer_list& out) override { out.add(scratch); }
  std::unique_ptr<troupe::state_view> save() override { return troupe::view_of(""); }
  void load(troupe::chunk_source&) override {}
};
extern "C" int run() {
  troupe::node_config config{troupe::peer_id{1}, {{troupe::peer_id{1}, "127.0.0.1:0"}}, "data"};
  config.segment_bytes = 1 << 16;
  config.options.client_deadline = std::chrono::minutes{2};
  return troupe::node{config, std::make_shared<echo>()}.submit("hello").get().answer != "hello";
}
END
cat >host.cpp <<'END'
#include <cstdio>
#include <dlfcn.h>
int main() {
  if (void* plugin = dlopen("./plugin.so", RTLD_NOW))
    return reinterpret_cast<int (*)()>(dlsym(plugin, "run"))();
  return std::puts(dlerror()), 1;
}
END
# Two of the archives hold the live view's page, hence muldefs.
"$compiler" "${flags[@]}" "${compile[@]}" -fPIC -shared plugin.cpp -o plugin.so \
  -Wl,-z,text,-z,muldefs,--whole-archive "$PKG_CONFIG_PATH"/../libtroupe*.a -Wl,--no-whole-archive "${link[@]}"
"$compiler" "${flags[@]}" host.cpp -o host
./host
