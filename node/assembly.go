package node

import (
	"cmp"
	"context"
	"runtime"
	"slices"

	"dems/cluster"
	"dems/internal/stored/logfile"
	"dems/internal/stored/startcheck"
	"dems/node/internal/archive"
	"dems/node/internal/bugs"
	"dems/node/internal/changes"
	"dems/node/internal/clock"
	"dems/node/internal/entries"
	"dems/node/internal/erasure"
	"dems/node/internal/faults"
	"dems/node/internal/gate"
	"dems/node/internal/handover"
	"dems/node/internal/health"
	"dems/node/internal/membership"
	"dems/node/internal/ordering"
	"dems/node/internal/readcheck"
	"dems/node/internal/reads"
	"dems/node/internal/refusals"
	"dems/node/internal/resources"
	"dems/node/internal/rollback"
	"dems/node/internal/slots"
	"dems/node/internal/state"
	"dems/node/internal/stopwatch"
	"dems/node/internal/votes"
	"dems/node/offline"
	"dems/node/repair"
	"dems/node/storage"
	"dems/quorum"
)

// assemble creates the components of a node whose data directory is open, and passes each what it needs from the
// others. No component gets the Node itself.
func (n *Node) assemble() error {
	// The repair.Manager and the other components depend on each other. The cycle is broken by passing the manager an
	// empty adapter, which is filled in at the end. That is safe, because the manager doesn't use it before Run.
	self := &managed{}
	if err := n.openState(self); err != nil {
		return err
	}

	n.proof = &rollback.Proof{
		Self: n.config.ID, Stamp: n.config.BackupStamp, Peers: n.peers, State: n.state, Manager: n.manager,
		Logger: n.config.Logger,
	}
	orderer, reader := n.assembleOrdering(), n.assembleReads()
	backups := &archive.Backups{
		Archive: n.archive, State: n.state, Sending: slots.New(archive.MaxBackups), Work: n.phase.Work,
		MayAnswer: reader.MayAnswer, View: n.manager.View, CheckInvariants: n.applier.CheckForBackup,
	}
	n.assembleChanges(orderer)
	reporter := n.assembleHealth()

	n.calls = calls{
		orderCalls: orderer, readCalls: reader, archiveCalls: n.archive, backupCalls: backups, changeCalls: n.changer,
		transferCall: n.followers, statusCall: reporter, healthCall: n.watch, witnessCall: n.applier.Agreement,
		complaintCalls: &complaints{raft: n.raft, recent: n.applier.Recent, report: n.manager.Report},
		auditCall:      n.applier,
		offsetsCall:    n.changer.Zones.Database,
		injectCall:     &faultInjector{self: n.config.ID, faults: n.applier.Faults, logger: n.config.Logger},
	}
	n.assembleMembership(orderer)
	log := &entries.Server{
		Version: n.config.Version, Log: n.folder.Log, Past: n.applier.Past, State: n.state,
		Refusals: n.applier.Agreement.Notes, MayAnswer: reader.MayAnswer,
	}
	n.assembleGate(orderer, backups, log)
	n.assembleReadChecks(reader)

	n.proof.Log, n.proof.FrontEnds = log, n.gate
	n.proof.Begin()

	*self = managed{
		Peer: n.calls, backup: n.folder.Marker.Backup, state: n.state, phase: n.phase, raft: n.raft,
		step: n.changer.Step, handOver: n.followers.HandOver, checkBackup: n.monitor.CheckBackup,
		beforeEmptying: n.guard.BeforeEmptying,
	}
	return nil
}

// openState loads the state from the data directory, and creates the components that apply the Raft log or store what
// results from it. self is the adapter through which the repair.Manager calls the node.
func (n *Node) openState(self repair.Node) (err error) {
	config := n.config
	phase := n.phase
	dir := config.DataDir
	marker := &n.folder.Marker
	node := cluster.Incarnation{Node: marker.ID, Number: marker.Incarnation}

	n.clock = clock.New(clock.Config{Self: config.ID, Own: config.Now, Read: n.peers.TimeOf, Logger: config.Logger})
	n.state = state.New(node, config.Cities, marker.Backup, phase, bugs.NewWatch(config.Logger))
	n.judge = stopwatch.New(stopwatch.Config{
		Self: config.ID, Tolerance: config.PauseTolerance, Logger: config.Logger, Work: phase.Work, Raft: n.raft,
		Clock: n.clock, Peers: n.peers, State: n.state, IsReady: phase.Ready.Load, Lies: config.Complains,
		// n.founders is created later, but before the judge runs.
		AwaitFounders: func(ctx context.Context, kind cluster.EntryKind) error { return n.founders.Await(ctx, kind) },
	})
	n.manager = repair.New(repair.Config{
		ID: config.ID, Incarnation: node.Number, Node: self, Directory: n.peers, Logger: config.Logger,
		Work: phase.Work, Clock: n.clock, Failpoint: config.Failpoint, OwnLog: n.folder.Deletion,
		ProposeToLeader: n.judge.ProposeVerdict, IsDeposed: n.judge.IsDeposed, ToleratesPauses: config.PauseTolerance > 0,
	})

	// committed is a file beside the Raft log that says which entries the node knows to be committed. The guard
	// compares it with the peers', to detect data directories that were rolled back to an older copy.
	guardView := guarded{state: n.state, raft: n.raft, peers: n.peers}
	committed := rollback.OpenCommitted(dir, node.Number, n.folder.Log, n.folder.Newest)
	committed.IsAlone = func() bool { return len(n.peers.All()) == 0 }
	n.guard = rollback.NewGuard(rollback.Config{
		Dir: dir, Self: node, Backup: marker.Backup, Committed: committed, Node: guardView, Logger: config.Logger,
		Work: phase.Work, Fail: func(err error) { phase.Fail(storage.WriteError(rollback.NoteFile, dir, err)) },
	})

	// record remembers across restarts which entries have hit a bug. CheckProgram fails if a different binary has
	// recorded a violated invariant there, and this binary would replay the log with other results.
	record := bugs.OpenRecord(dir, node.Number)
	if err := offline.CheckProgram(dir, n.folder, config.Cities, config.Logger); err != nil {
		return err
	}
	if config.RecordCrashes {
		if n.crashes, err = bugs.WatchCrashes(record, n.folder.Extent.Last); err != nil {
			config.Logger.Warn("crashes cannot be recorded, so the node would not recognise an entry that keeps crashing it",
				"error", err)
		}
	}

	n.applier = &state.Applier{
		Dir: dir, Cities: config.Cities, AuditInterval: config.AuditInterval, Logger: config.Logger,
		Metrics: n.metrics.applying, State: n.state, Phase: phase, Folder: n.folder, Committed: committed, Peers: n.peers,
		Recent: votes.NewRecent(), Past: votes.NewPastStates(votes.MaxPastStates),
		Faults:         faults.New(config.EnableFaults, n.state.Corrupt, config.Endpoint),
		MembersChanged: n.manager.MembersChanged, KeepTopology: n.peers.Keep, Revoked: config.revoke,
		Confirm: n.manager.Confirm, Record: record, Crashes: n.crashes, Before: config.Applying,
		Executed: n.judge.Executed,
	}
	// Tests and failure drills can simulate a bug in the middle of a command; see Hooks.Halfway.
	if config.Halfway != nil {
		n.applier.Halfway = n.state.Pausing(config.Halfway)
	} else if config.EnableFaults {
		n.applier.Halfway = n.applier.Faults.Halfway
	}
	// Through the Agreement, the nodes decide together to skip ("refuse") a command that triggers a bug.
	n.applier.Agreement, err = refusals.Open(refusals.Config{
		Logger: config.Logger, Folder: n.folder, Record: record, Peers: n.peers, State: n.state,
		IsLogOlder: committed.Lost().Last > 0,
	})
	if err != nil {
		return err
	}
	if observe := config.Applied; observe != nil {
		n.applier.Observe = func(entry state.AppliedEntry) { observe(AppliedEntry(entry)) }
	}
	if err := n.applier.Load(); err != nil {
		return err
	}

	n.sweeper = erasure.New(erasure.Config{
		Dir: dir, Logger: config.Logger, Folder: n.folder, Phase: phase, Raft: n.raft, State: n.state, Now: n.clock.Now,
		ShortOf: config.ShortOf, Failpoint: config.Failpoint,
	})
	n.applier.Erasures = n.sweeper

	n.archive, err = archive.Open(archive.Config{
		Dir: dir, CityLogBytes: cmp.Or(config.CityLogBytes, DefaultConfig().CityLogBytes), Logger: config.Logger,
		Folder: n.folder, Phase: phase, State: n.state, Peers: n.peers, Confirm: n.applier.ConfirmOwn,
		IsConfirmed: guardView.IsConfirmed, NoCityLogs: config.NoCityLogs, IsDiskLow: n.disk.IsLow,
		Watch: n.state.Watch,
	})
	n.applier.Archive = n.archive
	return err
}

// assembleOrdering creates the components that admit entries to the Raft log, and so put them in order. They include
// n.founders, which tracks whether the initial nodes ("founders") of a new cluster have all registered.
func (n *Node) assembleOrdering() *ordering.Orderer {
	n.floor = &membership.Floor{
		OlderPeers: n.config.olderPeers(), Backup: n.folder.Marker.Backup, Logger: n.config.Logger, Now: n.clock.Now,
		Peers: n.peers, State: n.state,
	}
	n.countdown = membership.NewCountdown(membership.CountdownConfig{
		Level: n.config.Level, Delay: cmp.Or(n.config.RaiseDelay, quorum.RaiseDelay), Logger: n.config.Logger,
		Folder: n.folder, Phase: n.phase, Raft: n.raft, Clock: n.clock, State: n.state, Manager: n.manager,
	})
	n.founders = &membership.Founders{
		Flags: n.config.flags(), Backup: n.folder.Marker.Backup, Logger: n.config.Logger, Phase: n.phase, Raft: n.raft,
		State: n.state, Floor: n.floor, Countdown: n.countdown,
	}
	n.timekeeper = &ordering.Timekeeper{
		Raft: n.raft, Clock: n.clock, State: n.state, Before: n.config.Proposing, AwaitFounders: n.founders.Await,
		Rollback: n.proof,
	}
	return &ordering.Orderer{
		Raft: n.raft, Clock: n.clock, Time: n.timekeeper, Peers: n.peers, State: n.state,
		AwaitFounders: n.founders.Await, MissesIndex: n.judge.TimeLeaderIndex,
		LacksDurability: func() bool { return n.folder.Deletion.IsDeleted() || n.manager.LacksIntactMajority() },
	}
}

// assembleReads creates the component that serves reads and votes.
func (n *Node) assembleReads() *reads.Server {
	n.queries = slots.New(n.config.MaxQueries)
	return &reads.Server{
		State: n.state, Phase: n.phase, Raft: n.raft, Recent: n.applier.Recent, Past: n.applier.Past,
		Queries: n.queries, AppendReads: n.archive.AppendReads, Record: n.applier.Record, Logger: n.config.Logger,
	}
}

// assembleChanges creates the components that carry out operators' changes to the cluster, and transfer leadership.
func (n *Node) assembleChanges(orderer *ordering.Orderer) {
	n.followers = &handover.Followers{Self: n.config.ID, Raft: n.raft, Peers: n.peers, State: n.state, Judge: n.judge}
	n.changer = &changes.Changer{
		Flags: n.config.flags(), Logger: n.config.Logger, Turn: changes.NewTurn(), Folder: n.folder, Raft: n.raft,
		Clock: n.clock, State: n.state, Peers: n.peers, Log: orderer, Manager: n.manager,
		AwaitFounders: n.founders.Await, CheckWithout: n.followers.CheckWithout,
		Zones: &changes.Zones{Database: n.config.LoadZone, Peer: n.peers.Peer, Voters: n.state.Voters},
	}
}

// assembleHealth creates the components that detect the node's problems. It returns the one that reports its status.
func (n *Node) assembleHealth() *health.Reporter {
	config := n.config
	shortage := &resources.Shortage{Look: config.ShortOf, IsMemoryTight: resources.IsMemoryTight, Logger: config.Logger}

	// n.former manages the data of this node's earlier incarnations. NoteKept looks for such data that must be kept
	// because it has entries that the cluster has lost, which the node reports as a problem.
	n.former = &archive.Former{
		Self: config.ID, Dir: config.DataDir, Logger: config.Logger, Archive: n.archive, Phase: n.phase,
		Shortage: shortage, State: n.state,
	}
	n.former.NoteKept()

	reporter := &health.Reporter{
		Flags: config.flags(), Version: config.Version, Now: config.Now, Folder: n.folder, Phase: n.phase,
		Raft: n.raft, Shortage: shortage, Endpoint: config.Endpoint, Peers: n.peers, State: n.state,
		Archive: n.archive, Countdown: n.countdown, Rollback: n.proof,
	}
	// n.split detects a second cluster that sells the same seats, such as the original of a restored cluster.
	n.split = &membership.Split{
		Self: config.ID, Backup: n.folder.Marker.Backup, Record: n.record, Endpoint: config.Endpoint, Raft: n.raft,
		Peers: n.peers, Heard: n.manager.Heard,
	}
	loops := &health.CrashLoops{Now: config.Now}
	n.applier.FrontEndRegistered = loops.Note
	n.restart = startcheck.New(config.Logger, append(slices.Clip(config.StartChecks), startcheck.Check{
		Files: "a file in its data directory (node.json, topology.json, raft.db, snapshots/ or history/)",
		Load:  n.folder.CheckStart,
	}, startcheck.Check{
		Files: "the file of --members-file",
		Load:  func() error { return n.record.CheckStart(n.peers.Topology) },
	})...)
	n.watch = &health.Watch{
		Self: n.state.Node(), Logger: config.Logger, Phase: n.phase, Raft: n.raft, Shortage: shortage, Peers: n.peers,
		State: n.state, Archive: n.archive, Heard: n.manager.Heard, KnowsNothing: reporter.KnowsNothing,
		IsAwaitedFounder: n.founders.AwaitsSelf, Certificate: config.Endpoint.CertificateProblems,
		SnapshotFailure: n.applier.SnapshotFailure, Contradiction: n.guard.Note, RolledBack: n.former.Kept,
		WrongClock: n.clock.Problem, TwoClusters: n.split.Problem, CrashLoop: loops.Problem, Bugs: n.applier.Problems,
		IsLogDeleted: n.folder.Deletion.Check, IsReplaceable: n.manager.IsReplaceable,
		CannotJoin: n.manager.CannotJoin, Erasure: n.sweeper.Problems,
		CannotRestart:    func() []cluster.Problem { return append(n.restart.Problems(), n.record.Problems()...) },
		BulletinProblems: func() []cluster.Problem { return n.gate.BulletinProblems() }, // the gate is assembled later
	}
	return reporter
}

// assembleMembership creates the components that join the cluster, and find it again after losing contact.
func (n *Node) assembleMembership(orderer *ordering.Orderer) {
	config := n.config
	n.joiner = &membership.Joiner{
		Flags: config.flags(), Dir: config.DataDir, Cities: config.Cities, Level: config.Level,
		Version: config.Version, Logger: config.Logger, Folder: n.folder, Phase: n.phase, Raft: n.raft,
		Peers: n.peers, Endpoint: config.Endpoint, State: n.state, Manager: n.manager, Node: n.calls,
		LeaderIndex: orderer.LeaderIndex, Record: n.record, Countdown: n.countdown,
	}
	n.monitor = &membership.Monitor{
		Flags: config.flags(), Dir: config.DataDir, Logger: config.Logger, Folder: n.folder,
		Endpoint: config.Endpoint, Raft: n.raft, Peers: n.peers, State: n.state, Manager: n.manager,
		Applier: n.applier, HandOver: n.followers.HandOver, Fail: n.phase.Fail,
		ToleratesPauses: n.config.PauseTolerance > 0,
	}
}

// assembleGate creates the gate, which checks every call from another server before a component handles it.
func (n *Node) assembleGate(orderer *ordering.Orderer, saver cluster.StateSaver, log logfile.Source) {
	config := n.config
	authority := &gate.Authority{Verifier: config.Verifier, Clock: n.clock, Phase: n.phase, Logger: config.Logger}
	proposals := &gate.Proposals{
		Authority: authority, Raft: n.raft, Orderer: orderer, Peers: n.peers, Relays: slots.New(config.MaxProposals),
		Work: n.phase.Work, State: n.state, Results: n.readCalls.Results, CheckRevocation: n.followers.CheckRevocation,
	}
	// histories serves the calls with which nodes compare their committed entries, to detect a rollback.
	histories := &gate.Lineage{
		Backup: n.folder.Marker.Backup, Committed: n.applier.Committed, Phase: n.phase, Raft: n.raft, Clock: n.clock,
		State: n.state, Propose: orderer.Propose,
	}

	type guardedCalls struct {
		calls
		cluster.StateSaver
		logfile.Source
	}
	n.gate = &gate.Gate{
		Public: n.calls, Peer: histories, Self: config.ID, Node: guardedCalls{n.calls, saver, log}, Proposals: proposals,
		Authority: authority, Faults: n.applier.Faults, Raft: n.raft, Peers: n.peers, ReplaceFor: n.changer.ReplaceFor,
		Deletion: n.folder.Deletion, Judge: n.judge, FindSuccessor: n.followers.FindSuccessorOf,
		NoteArchive: n.sweeper.NoteArchive,
	}
	n.gateCalls = n.gate
	n.gate.RememberFrontEnds(config.DataDir, config.Logger)
}

// assembleReadChecks creates the components that check nodes whose reads were wrong, and adds them to the gate.
func (n *Node) assembleReadChecks(reader *reads.Server) {
	n.gate.Sampler = &readcheck.Sampler{
		Self: n.state.Node(), Program: cluster.Program{Version: n.config.Version, Go: runtime.Version()},
		Reads: n.gate, Applied: n.state.Applied,
	}
	voter := func(id cluster.NodeID) readcheck.Voter {
		if id == n.config.ID {
			return n.gate.Sampler
		}
		return n.peers.Peer(id)
	}
	n.gate.Checker = &readcheck.Checker{
		Self: n.config.ID, Logger: n.config.Logger, State: n.state, Voter: voter, MayAnswer: reader.MayAnswer,
		Manager: n.manager,
	}
}
