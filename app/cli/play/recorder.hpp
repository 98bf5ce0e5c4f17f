/// \file
/// Records a world as the frames that stage/page/play_run.js reads.
#pragma once

#include "app/cli/play/client_view.hpp"
#include "app/cli/play/harm_watch.hpp"
#include "app/cli/play/narrator.hpp"
#include "stage/cluster/world.hpp"
#include "stage/engine/log_listener.hpp"

#include <nlohmann/json.hpp>

namespace troupe::playing {

/// Returns JSON without any broken UTF-8.
[[nodiscard]] std::string to_json_text(const nlohmann::json& value);

/// A frame has what has changed up to a moment at which no message waits. The recorder only reads the world.
/// It throws `story_failed` through the run once the recording is too long or too large.
class recorder {
public:
  static constexpr duration longest_run = std::chrono::minutes{2};
  static constexpr std::size_t most_bytes = std::size_t{48} << 20;

  /// The world must keep its events, and outlive the recorder.
  /// With a bug, the run goes on when a checker objects, and the harm is marked.
  recorder(stage_world& world, bool with_bug);
  ~recorder();
  recorder(const recorder&) = delete;
  recorder& operator=(const recorder&) = delete;

  /// Makes a frame for a lesson's comment.
  void add_note(const std::string& note);
  /// A line of the scenario has been executed.
  void add_line(const std::string& words);
  [[nodiscard]] const std::vector<std::string>& frames() const { return frames_; }
  /// Returns all captions, and each message between actors as "in node 1, peer -> applier: WORDS".
  [[nodiscard]] const std::vector<std::string>& captions() const { return captions_; }

private:
  struct watched_node {
    std::uint64_t life = 0;
    narrator voice;
  };

  [[nodiscard]] const raft* raft_of(peer_id id);
  [[nodiscard]] std::string name_of(peer_id owner, const caf::abstract_actor* actor);
  [[nodiscard]] std::int64_t time_of(instant at) { return (at - world_.runtime().started_at()).count(); }
  [[nodiscard]] nlohmann::json describe_node(peer_id id);
  [[nodiscard]] nlohmann::json describe_network();
  void note_message(peer_id owner, const caf::abstract_actor& to, caf::mailbox_element& what);
  void note_mail(peer_id owner, const std::string& from, const std::string& to, const std::string& words);
  void note_line(std::string_view line);
  void note_events();
  void note_entries(const raft_log& log);
  void note_harm();
  void note_change(const std::string& key, nlohmann::json value);
  void caption(const std::string& words);
  void finish_frame();

  stage_world& world_;
  log_listener listener_;
  client_view clients_;
  std::optional<harm_watch> harm_; ///< With a bug, until the harm is marked.
  std::string objection_;          ///< The first one of a checker.
  bool has_shown_objection_ = false;
  std::set<log_position> known_entries_;
  std::vector<std::string> captions_;
  std::map<peer_id, watched_node> nodes_;
  peer_id handling_; ///< Whose peer handles the present message.
  std::size_t events_read_ = 0;
  std::size_t lines_ = 0;
  nlohmann::json next_;  ///< Null while nothing has happened.
  nlohmann::json shown_; ///< The nodes and the network, as of the last frame.
  std::vector<std::string> frames_;
  std::size_t bytes_ = 0;
};

} // namespace troupe::playing
