#include "actors/peer/policies/applier_probes.hpp"

#include "messages/mutant_names.hpp"

#include <algorithm>
#include <utility>

namespace troupe {

// A probe follows each quarter of the limit. So that much may be counted though it is answered, and is allowed on top.
// A small batch counts as its share of `waiting_reads`, so one sum serves both limits.
void applier_probes::admit_requests() {
  const auto& limits = peer_.state.options.limits;
  const auto quarter = limits.waiting_read_bytes / 4;
  for (auto& action : peer_.out.actions) {
    auto* request = std::get_if<applier_request>(&action);
    if (request == nullptr || std::holds_alternative<apply_entries>(*request)
        || std::holds_alternative<applier_probe>(*request))
      continue;
    has_work_ = true;
    auto* read = std::get_if<answer_queries>(request);
    if (read == nullptr || TROUPE_MUTANT(reads_pile_up))
      continue;
    if ((bytes_ahead_ + bytes_behind_) / 5 > quarter)
      action = client_reply{std::move(read->who), refusal::busy};
    else
      bytes_behind_ += std::max(read->block.payload.size(), limits.waiting_read_bytes / limits.waiting_reads);
  }
  if (!sent_at_ && bytes_behind_ > quarter)
    send();
}

// The applier looks at the service once more, and passes the probe on only if that is still busy.
void applier_probes::look() {
  if (sent_at_ || peer_.now < looks_at_ || TROUPE_MUTANT(hang_needs_entry))
    return;
  looks_at_ = peer_.now + peer_.state.options.times.election_timeout_min;
  if (has_work_ || (peer_.is_service_busy && peer_.is_service_busy()))
    send();
}

void applier_probes::send() {
  sent_at_ = peer_.now;
  commit_ = peer_.state.commit;
  has_work_ = false;
  bytes_ahead_ = std::exchange(bytes_behind_, 0);
  peer_.emit(applier_probe{});
}

void applier_probes::note_answer() {
  sent_at_.reset();
  bytes_ahead_ = 0;
}

} // namespace troupe
