/// \file
/// Marks data members that an `inspect` leaves out on purpose. It needs no library, so a remote client may include it.
#pragma once

namespace troupe {

/// Call it in an `inspect` with the members that are not stored, such as caches. It changes no bytes and no layout.
/// Without it, a replicated actor refuses the type. A load leaves these members at their initial values.
/// It also serves for a refused member that the `inspect` rebuilds, or passes only under a condition.
/// Even without members, it has an `inspect` checked that uses a local variable, a setter or a load callback.
///
///     template <class F> auto inspect(F& f, shop& x) {
///       troupe::omit(f, x.cache);
///       return f(x.sold, x.income);
///     }
template <class Inspector, class... Members>
void omit([[maybe_unused]] Inspector& f, const Members&... /*members*/) {
  if constexpr (requires { f.template note_omitted<Members...>(); })
    f.template note_omitted<Members...>();
}

} // namespace troupe
