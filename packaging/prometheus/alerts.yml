# Prometheus alert rules for Troupe. They expect one scrape job for each cluster, named troupe or troupe-SOMETHING.
# docs/operate/monitor.md shows such a job.
groups:
  - name: troupe
    rules:
      - alert: TroupeNodeIsDown
        expr: up{job=~"troupe(-.*)?"} == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: Prometheus cannot scrape {{ $labels.instance }}.
          description: Start the node. If it runs, check the scrape job's password and certificates.
      - alert: TroupeHasNoLeader
        expr: max by (job) (troupe_raft_has_leader) == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: No node of {{ $labels.job }} knows a leader. With shards, that is the leader of group 0.
          description: Run troupe status at any node. It names the members that are missing for a quorum.
      - alert: TroupeGroupHasNoLeader
        expr: max by (job, group) (troupe_group_has_leader) == 0 and max by (job, group) (troupe_group_shards) > 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: Group {{ $labels.group }} of {{ $labels.job }} has no leader, so its shards do not serve.
          description: Run troupe status at any node. It names the group's members.
      - alert: TroupeLinkIsDown
        expr: troupe_link_up == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot reach node {{ $labels.peer }}."
          description: Check that node, the firewall and the certificates. The log's link_waiting lines give the cause.
      - alert: TroupeLinkKeepsBreaking
        expr: increase(troupe_link_breaks_total[5m]) > 10
        labels: {severity: warning}
        annotations:
          summary: The link from {{ $labels.instance }} to node {{ $labels.peer }} keeps breaking.
          description: Check the MTU, packet loss, proxies and firewalls between them.
      - alert: TroupeLeaderChangesOften
        expr: >-
          max by (job) (increase(troupe_raft_leader_changes_total[15m])) > 4
          or max by (job, group) (increase(troupe_group_leader_changes_total[15m])) > 4
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: >-
            The leader of {{ with $labels.group }}group {{ . }} of {{ end }}{{ $labels.job }}
            has changed over 4 times in 15 minutes.
          description: Look for a slow disk, a paused process or a lossy network. Consider a longer --election-timeout.
      - alert: TroupeFollowerLags
        expr: troupe_raft_follower_lag_entries > 100000
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Node {{ $labels.peer }} of {{ $labels.job }} is {{ $value }} entries behind.
          description: Check its disk and its link to the leader.
      - alert: TroupeGroupLags
        expr: max by (job, group) (troupe_group_follower_lag_entries) > 100000
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: A follower in group {{ $labels.group }} of {{ $labels.job }} is {{ $value }} entries behind.
          description: Run troupe status, which names the node. Check its disk and its link to the leader.
      - alert: TroupeNodeCannotVote
        expr: troupe_raft_can_vote == 0 or troupe_group_can_vote == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The log of {{ $labels.instance }} was damaged, and no leader has repaired it.
          description: Check its disk. Keep the other nodes running until the repair is done.
      - alert: TroupeFollowerIsRolledBack
        expr: troupe_raft_rolled_back_followers > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: A follower of {{ $labels.instance }} lacks entries that it has acknowledged.
          description: Run troupe status to find it. Bring back all other voters, or replace that member.
      - alert: TroupeDiskIsFull
        expr: >-
          troupe_disk_full == 1 unless ignoring (cause)
          troupe_disk_full_cause{cause=~"missing_files|no_descriptors|file_too_large"} == 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: The disk of {{ $labels.instance }} is full.
          description: Free space, inodes or quota, as troupe status says. Delete nothing in the data directory.
      - alert: TroupeAtResourceLimit
        expr: troupe_disk_full_cause{cause=~"no_descriptors|file_too_large"} == 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: A resource limit keeps {{ $labels.instance }} from writing to its disk.
          description: Raise ulimit -n or ulimit -f of its process, as troupe status says.
      - alert: TroupeFilesAreMissing
        expr: troupe_disk_full_cause{cause="missing_files"} == 1
        labels: {severity: critical}
        annotations:
          summary: Files that {{ $labels.instance }} needs for a restart were deleted.
          description: Back up now, and do not restart the node. Then follow troupe status.
      - alert: TroupeDiskFillsUp
        expr: predict_linear(troupe_disk_free_bytes[1h], 4 * 3600) < 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: At this rate, the disk of {{ $labels.instance }} is full within 4 hours.
          description: Free or add room, but delete nothing in the data directory.
      - alert: TroupeDiskIsSlow
        expr: histogram_quantile(0.9, rate(troupe_disk_sync_duration_seconds_bucket[5m])) > 0.1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: One sync in ten takes over 100 ms on {{ $labels.instance }}.
          description: Give the data directory a faster disk, or move other load off that disk.
      - alert: TroupeDiskHangs
        expr: troupe_disk_sync_pending_seconds > 10
        labels: {severity: critical}
        annotations:
          summary: A sync on {{ $labels.instance }} has not returned for {{ $value | humanizeDuration }}.
          description: Check the disk and the kernel's log.
      - alert: TroupeCommitsAreSlow
        expr: >-
          histogram_quantile(0.9, sum by (job, le) (rate(troupe_raft_commit_duration_seconds_bucket[5m]))) > 0.25
          or histogram_quantile(0.9,
            sum by (job, group, le) (rate(troupe_group_commit_duration_seconds_bucket[5m]))) > 0.25
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            One commit in ten takes over 250 ms in {{ with $labels.group }}group {{ . }} of {{ end }}{{ $labels.job }}.
          description: Compare the nodes' sync times. If they are short, check the network.
      - alert: TroupeClockIsOff
        expr: max by (job, peer) (abs(troupe_raft_clock_offset_seconds)) > 0.5
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The clock of node {{ $labels.peer }} of {{ $labels.job }} is off by {{ $value | humanizeDuration }}.
          description: Run NTP on all nodes.
      - alert: TroupeMemoryIsFull
        expr: max by (job) (troupe_memory_full) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} is over its memory limit, and refuses commands that take memory."
          description: Delete keys, or raise --max-memory on all nodes.
      - alert: TroupeClientsNearLimit
        expr: troupe_connected_clients / troupe_max_clients > 0.9
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has over 90% of the connections that it allows."
          description: Look for leaked connections with CLIENT LIST, or raise --max-clients.
      - alert: TroupeCertificateExpires
        expr: troupe_tls_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        labels: {severity: warning}
        annotations:
          summary: The certificate of {{ $labels.instance }}, or its CA, expires within 14 days.
          description: Replace the files. The node reads them by itself.
      - alert: TroupeImportLasts
        expr: max by (job) (troupe_importing) == 1
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "An import has kept {{ $labels.job }} read-only for an hour."
          description: Check that troupe import still runs. End it with --finish, or give it up with --abort.
      - alert: TroupeBackupIsOld
        expr: time() - max by (job) (troupe_last_backup_timestamp_seconds) > 26 * 3600
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} has had no backup for over 26 hours, or none at all."
          description: Check the timer or CronJob that runs troupe backup.
