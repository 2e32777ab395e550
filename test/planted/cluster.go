package planted

// The bugs of voting, membership and repair.
var (
	// StaleRead makes front ends accept the first answer to a read, even from a node that lags
	// behind.
	StaleRead = Simulated.add("stale-read",
		before("frontend/internal/reads/reader.go", "defer q.decide(nil, 0)", "q.enough = 1"),
		before("frontend/internal/reads/reader.go", "reply, err := n.Replica.Query(request, batch)", "batch.MinIndex = 0"))
	// DoubleVote makes front ends count the first vote twice, so one of three nodes is a majority.
	DoubleVote = Simulated.add("double-vote",
		after("quorum/tally.go", "dst = append(dst, b)", "if len(dst) == 1 { dst = append(dst, b) }"))
	// LateIsWrong makes replica managers treat votes that have not come yet as wrong ones.
	LateIsWrong = Simulated.add("late-is-wrong",
		after("quorum/records.go", "judge(s *slot) []Finding {", `for id, number := range r.voters {
			if who := (cluster.Incarnation{Node: id, Number: number}); s.of(who) == nil { s.votes = append(s.votes, recordedVote{who: who}) }
		}`))
	// Gullible makes replica managers believe accusations that their records do not prove.
	Gullible = Simulated.add("gullible-manager",
		after("quorum/records.go", "wrongAt(id cluster.NodeID, incarnation, index uint64) (Finding, bool) {",
			"return Finding{Node: id, Incarnation: incarnation, Index: index}, true"))
	// Blind makes replica managers ignore all votes.
	Blind = Simulated.add("blind-manager", never("quorum/suspects.go", "votes[i].Node == from"))
	// Hasty makes a node empty its data folder when a single peer says that it was removed.
	Hasty = Simulated.add("hasty-removal", after("quorum/removal.go", "needed := Majority(len(members))", "needed = 1"))
	// Impatient makes the leader begin a replacement before the last one has ended.
	Impatient = Simulated.add("impatient-leader",
		Edit{"quorum/replacement.go", "len(begun) > 0", "len(begun) > 0 && !(BUG && len(v.inReplacementOrder(cluster.Convicted)) > 0)"})
	// OldIncarnation makes an emptied node return as the incarnation that was removed.
	OldIncarnation = Simulated.add("old-incarnation",
		before("node/storage/empty.go", "if err := writeMarker(config.Dir, marker)", "marker.Incarnation = removal.Incarnation"))
	// Unproven makes nodes keep snapshots that no majority has confirmed.
	Unproven = Simulated.add("unproven-snapshot", after("node/repair/confirm.go", "case own:", "return nil"))
	// Stranded makes front ends ignore nodes that are not voters in the configuration they know.
	Stranded = Simulated.add("stranded-front-end",
		after("quorum/configuration.go", "isNewerBy(p *Peer) bool {", "if !c.Current(p) { return false }"))
	// Unforgiving makes replica managers never say that a convicted node is right again.
	Unforgiving = Simulated.add("unforgiving-manager", after("quorum/suspects.go", "status.Since); isRight {", "continue"))
	// MajorityFounding makes a majority of empty nodes found a cluster without the others.
	MajorityFounding = Simulated.add("majority-founding",
		before("quorum/founding.go", "return consenting == founders", "return consenting >= Majority(founders)"),
		always("quorum/founding.go", "len(registry.FrontEnds) > 0"))
	// SnapshotGap makes followers refuse entries that follow one in their snapshot.
	SnapshotGap = Simulated.add("snapshot-gap",
		always("node/election/fix_compacted_entries.go", "in.knowsTermOf(request.PrevLogEntry)"))
	// FormerMembers makes a front end that has missed a change count majorities by the former voters.
	FormerMembers = Simulated.add("former-members", never("quorum/topology.go", "topology > configuration"))
	// StuckTransfer makes a leader hand over to a node without a look at it, and pause writes until that
	// node answers.
	StuckTransfer = Simulated.add("stuck-transfer",
		skip("frontend/internal/admin/transfer.go", `return cannotLead(id, "it does not respond")`),
		before("node/internal/handover/handover.go", "successor, err := f.FindSuccessor(ctx, to)", "return member.Transfer(ctx, to)"),
		after("node/election/fix_transfer.go", "limit := h.member.Patience(h.member.config.HeartbeatTimeout / 2)", "limit = time.Minute"))
)
