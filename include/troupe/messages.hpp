/// \file
/// Declares a replicated actor's messages, replies and effects for CAF. A header with these macros needs no library.
///
///     struct acquire { std::string name, owner; };
///     struct release { std::string name; };
///     TROUPE_MESSAGES(locks, acquire, release)
///
///     troupe::node_system<caf::id_block::locks> system;
#pragma once

#include "troupe/detail/message_block.hpp"
#include "troupe/remote_fields.hpp"

/// Defines `caf::id_block::name`, and gives the types its ids in their order. It stands at global scope.
/// The ids and names are those that `CAF_ADD_TYPE_ID` gives from `first_custom_type_id` on. So add types at the end.
/// CAF can then send each type by its members, with the structs and enums within it.
/// A type's own `inspect` comes first.
#define TROUPE_MESSAGES(name, ...) TROUPE_MESSAGES_FROM(name, caf::first_custom_type_id, __VA_ARGS__)

/// The same for a further block, whose ids begin at `first_id`, such as `caf::id_block::locks::end`.
#define TROUPE_MESSAGES_FROM(name, first_id, ...) TROUPE_DETAIL_BLOCK(name, first_id, __VA_ARGS__)
