// Package election runs hashicorp/raft for a node. It wraps the library's transport, stores and state machine, and
// changes no network or disk format. It never decides which node is wrong or is replaced.
//
// Most code that depends on the library's internals is here. Package storage also relies on how the library stores
// entries and snapshots, and package rollback on its no-op entries and heartbeats.
//
// Begin with Start, which assembles the wrappers. Incoming messages then pass through inbox.deliver, and outgoing
// ones through replication and raftTransport. In comments, "Raft" is the library.
//
// # Corrections of the library
//
// Each fix_ file corrects one fault. Its first comment gives the events that go wrong without it, the library's
// functions, and the test. If it has no "Upstream" line, no report is known. These faults can lose or corrupt data:
//
//   - fix_commit_index.go: a follower applies a deposed leader's entries.
//   - fix_needless_snapshot.go: a snapshot rolls back a follower's state or configuration.
//   - fix_stale_log.go: a leader sends uncommitted entries from before its snapshot.
//   - fix_conflicting_log.go: a follower keeps a log that conflicts with its snapshot.
//   - fix_overtaken_snapshot.go: a node's own snapshot makes it forget the leader's.
//   - fix_vote_order.go: a crash gives a vote to the wrong candidate.
//   - fix_heartbeats.go: a heartbeat sets the term back.
//   - fix_deposed_leader.go: a deposed leader sends its successor's data.
//   - fix_failed_log.go: Raft panics, or continues, after the log has failed.
//
// These stop a node or the cluster, permanently or for a while:
//
//   - fix_malformed_messages.go: an entry that cannot be decoded is stored.
//   - fix_compacted_entries.go: a follower rejects its leader after a snapshot.
//   - fix_blocked_pipeline.go: a rejection blocks replication to a follower.
//   - fix_backoff.go: a follower that is back receives no entries for 10 s.
//   - fix_slow_restore.go: a follower needs one snapshot after another.
//   - fix_damaged_snapshot.go: a leader keeps trying to send an unreadable snapshot.
//   - fix_damaged_cache.go: a leader keeps sending an entry that was damaged in its memory.
//   - fix_stalled_leader.go: a leader that cannot write remains the leader.
//   - fix_transfer.go: a leadership transfer blocks all writes.
//   - fix_unknown_candidate.go: a node does not vote for a new voter.
//   - fix_stale_leader.go: a candidate blocks elections for the sake of a dead leader.
//   - fix_dead_connections.go: a request for a vote is lost on a dead connection.
//   - fix_election_timeout.go: no leader is elected on slow disks.
//   - fix_vote_retries.go: a voter that is not ready costs a candidate a whole long election timeout.
//
// # Additions
//
// These make a correct Raft faster or cheaper:
//
//   - detector.go, campaign.go: replace a dead leader without waiting for Raft's timers.
//   - early_commit.go: a follower commits entries as soon as it has stored them.
//   - announcer.go: the leader reports other commits immediately.
//   - repetitions.go: an idle leader sends fewer messages.
//   - pace_followers.go: a slow follower gets larger requests, and a slow leader finds a faster successor.
//   - compaction.go, compaction_sizes.go, compaction_retention.go: bound the log by bytes as well as entries.
//   - snapshot_schedule.go: members take their snapshots at different times.
//
// depose.go replaces a leader about which a majority complains, and effort.go measures what a follower allows it.
// resignation.go notices a leader that gives up first.
// guard.go lets the node protect committed entries from peers whose disks were rolled back. tolerance.go lengthens the
// timeouts for machines that pause.
//
// # Plumbing
//
//   - member.go, calls.go, errors.go: starting and stopping, proposals, and what an error means for an entry.
//   - config.go, settings.go, handle.go: the configuration of a Member and of Raft.
//   - inbox.go, replication.go, transport.go: the paths of messages, which call the corrections.
//   - watchdog.go, pace.go: measure this node's disk.
//   - servers.go, disk.go, snapshot_files.go: Raft's names for servers, keys and files.
//   - logger.go: translates Raft's log messages.
//
// # Upgrading the library
//
//  1. Look up the library's known version conflicts in docs/internals/decisions/dependencies.md.
//  2. Change the version, and run this package's tests. The test of each correction runs one scenario twice. Its
//     subtest "library" uses the bare library and expects the fault, and its subtest "corrected" expects no fault.
//     bench_test.go has the harness.
//  3. If "library" fails or hangs, the library has changed. A failure's message says whether the fault is gone.
//  4. Before you remove a correction, read its "Removal" paragraph, if it has one. It lists what the test doesn't
//     cover, and what else needs the file. Keep the checks of incoming messages as long as a cluster may include nodes
//     with the old library.
//  5. Read the library's changes to the functions that the corrections list. Check the assumptions of
//     early_commit.go, announcer.go, inbox.settle and replicationPipeline.AppendEntries. Also check the errors in
//     errors.go, the keys of Raft.Stats in campaign.go and effort.go, the names in disk.go and snapshot_files.go, the messages in
//     logger.go, the order of Member.Stop, snapshotSink in package storage, and package rollback.
//  6. Run "make test-simulation" and, as root, "make planted". Then update TestLibraryVersions in test/structure,
//     which fails until you do.
//
// # Goroutines
//
// Besides Raft's own, Start starts one goroutine each to relay messages, watch for new leaders, probe the leader, act
// on suspicions, watch the disk, watch the state machine, make timing writes to a slow disk, schedule snapshots,
// verify them, and transfer leadership. One more for each peer announces commits. Short-lived ones wait for each call
// to Raft, read each discarded snapshot, forward the responses of each pipeline, and send probes. One starts the first
// election. A transfer starts one for its timing write and one for each of its messages.
// Stop waits for all of them.
package election
