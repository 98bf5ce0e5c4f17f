// A replicated account, written for CAF 1.1 alone. It reads amounts: a positive one is paid in, a negative one out.
#include <troupe/replicated.hpp>

#include <iostream>

struct payment {
  std::int64_t amount = 0;
};
template <class Inspector>
bool inspect(Inspector& f, payment& x) {
  return f.object(x).fields(f.field("amount", x.amount));
}

enum class account_error : std::uint8_t { overdrawn = 1 };
template <class Inspector>
bool inspect(Inspector& f, account_error& x) {
  return f.apply([&x] { return static_cast<std::uint8_t>(x); },
                 [&x](std::uint8_t code) { x = static_cast<account_error>(code); });
}

CAF_BEGIN_TYPE_ID_BLOCK(accounts, first_custom_type_id)
CAF_ADD_TYPE_ID(accounts, (payment))
CAF_ADD_TYPE_ID(accounts, (account_error))
CAF_END_TYPE_ID_BLOCK(accounts)
CAF_ERROR_CODE_ENUM(account_error)

struct account {
  using messages = troupe::tags<troupe::tag<"pay", payment>, troupe::tag<"get", caf::get_atom>>;
  using errors = troupe::tags<troupe::tag<"account", account_error>>; // The name under which replicas store them.

  caf::expected<std::int64_t> handle(payment m) {
    if (m.amount < -balance)
      return caf::make_error(account_error::overdrawn);
    return balance += m.amount;
  }
  [[nodiscard]] std::int64_t handle(caf::get_atom) const { return balance; }

  std::int64_t balance = 0;
};
template <class Inspector>
bool inspect(Inspector& f, account& x) {
  return f.object(x).fields(f.field("balance", x.balance));
}

struct account_trait {
  using signatures = caf::type_list<caf::result<std::int64_t>(payment), caf::result<std::int64_t>(caf::get_atom)>;
};
using account_actor = caf::typed_actor<account_trait>;

int main(int argc, char** argv) try {
  if (argc < 4)
    throw std::invalid_argument{"usage: caf_1_account ID DIR ADDRESS-OF-1 [ADDRESS-OF-2 ...]"};
  troupe::node_config config;
  config.id = troupe::peer_id{std::stoul(argv[1])};
  config.data_directory = argv[2];
  for (int i = 3; i < argc; ++i)
    config.peers[troupe::peer_id(i - 2)] = argv[i];

  caf::init_global_meta_objects<caf::id_block::accounts>();
  caf::core::init_global_meta_objects();
  caf::actor_system_config settings;
  caf::actor_system system{settings.set("caf.scheduler.policy", "sharing")};
  const troupe::replicated<account> replica{system, config};
  const account_actor handle = replica.actor();

  const caf::scoped_actor self{system};
  for (std::int64_t amount = 0; std::cin >> amount;) {
    const auto reply = amount == 0 ? self->mail(caf::get_atom_v).request(handle, caf::infinite).receive()
                                   : self->mail(payment{amount}).request(handle, caf::infinite).receive();
    if (reply)
      std::cout << *reply << std::endl;
    else if (reply.error() == account_error::overdrawn)
      std::cout << "overdrawn" << std::endl;
    else
      std::cout << (troupe::may_have_run(reply.error()) ? "unknown: " : "not done: ") << to_string(reply.error())
                << std::endl;
  }
} catch (const std::exception& failure) {
  std::cerr << failure.what() << '\n';
  return 1;
}
