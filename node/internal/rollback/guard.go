package rollback

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"dems/cluster"
	"dems/internal/lineage"
	"dems/internal/wait"
	"dems/quorum"

	"github.com/hashicorp/raft"
)

const (
	// patience is how long a node tries to compare histories before a snapshot or an emptying replaces
	// its data. It cannot wait for ever: the snapshot may have the address at which the leader answers.
	compareTimeout = 2 * time.Second
	// retryPause is the pause between those attempts.
	retryPause = 50 * time.Millisecond
)

var errApart = errors.New("the node is not participating in Raft, because a majority has a different history")

// Node is a guard's own node.
type Node interface {
	Voters() quorum.Voters
	Peer(id cluster.NodeID) lineage.Peer // nil if the node is unknown
	Leader() cluster.NodeID              // "" if none is known
	Term() uint64
	// IsConfirmed reports whether a majority has had the node's present state.
	IsConfirmed(ctx context.Context) bool
}

// Config says which node a guard works for.
type Config struct {
	Dir       string
	Self      cluster.Incarnation
	Backup    cluster.BackupID
	Committed *Committed
	Node      Node
	Logger    *slog.Logger
	Work      context.Context // ends when the node is to stop
	Fail      func(error)     // is called when the note cannot be written
}

// Guard keeps a node from losing committed entries unnoticed. It is safe for concurrent use.
//
//	state     begins when                         Raft's messages
//	in step   the node starts, or is confirmed    pass
//	noted     a leader contradicts its entries    pass, unless they contradict them
//	apart     a majority contradicts them         are refused, and none is sent
//
// One leader is not enough to set a node apart: that leader may be the one with the lost history.
type Guard struct {
	config  Config
	apart   atomic.Bool
	note    atomic.Pointer[Note] // nil: in step
	noting  chan struct{}        // full while the note's file changes
	compare wait.Signal          // a leader was refused
}

// NewGuard returns the guard of a data folder.
func NewGuard(config Config) *Guard {
	g := &Guard{config: config, noting: make(chan struct{}, 1), compare: wait.NewSignal()}
	if note, found := ReadNote(config.Dir); found && note.IsOf(config.Self.Number) {
		g.note.Store(&note)
	}
	if lost := config.Committed.Lost(); lost.Last > 0 {
		config.Logger.Warn("raft.db has lost entries that this node has applied, so it waits for a leader that has them; "+
			"if no node has, see demsd recover --help", "folder", config.Dir, "applied", lost.Last)
	}
	return g
}

// Note returns the note about the node's present data, or nil.
func (g *Guard) Note() *Note { return g.note.Load() }

// Apart returns an error while the node takes no part in Raft.
func (g *Guard) Apart() error {
	if g.apart.Load() {
		return errApart
	}
	return nil
}

// CheckCandidate returns an error if a log that ends with term and index lacks entries that this node has applied and
// lost. The node votes as if it still had them. Otherwise it could elect a leader with a peer that never got them.
func (g *Guard) CheckCandidate(term, index uint64) error {
	if lost := g.config.Committed.Lost(); isBefore(term, index, lost) {
		return fmt.Errorf("the candidate lacks committed entries up to %d, which the raft.db of %s has lost", lost.Last,
			g.config.Self.Node)
	}
	return nil
}

// CheckEntries returns an error if a leader's request contradicts committed entries. The leader's term
// must not be over: only then does Raft promise that it has them all.
func (g *Guard) CheckEntries(request *raft.AppendEntriesRequest, applied uint64) error {
	g.addApplied(request.Term, applied)
	previous, end := request.PrevLogEntry, g.config.Committed.End()
	isHeartbeat := previous == 0 && len(request.Entries) == 0
	continues := previous == end.Last && request.PrevLogTerm == end.Term
	isBeyond := previous > end.Last && request.PrevLogTerm >= end.Term // Raft compares it with the log
	if isHeartbeat || continues || isBeyond {
		return nil
	}

	if index, found := g.config.Committed.Lineage().Contradicts(lineageOf(request)); found {
		return g.refuse(request.RPCHeader, index)
	}

	// A machine that resumes from a snapshot of its memory goes on in the same term.
	for _, entry := range request.Entries {
		var own raft.Log
		if entry.Index > end.Last || g.config.Committed.log.GetLog(entry.Index, &own) != nil {
			continue
		}
		if own.Term != entry.Term || own.Type != entry.Type || !bytes.Equal(own.Data, entry.Data) {
			return g.refuse(request.RPCHeader, entry.Index)
		}
	}
	return nil
}

// addApplied completes the committed entries before the leader of a later term is checked. The state machine
// has not seen the empty ones, but Raft would never apply others in their place.
func (g *Guard) addApplied(term, applied uint64) {
	committed := g.config.Committed
	if end := committed.End(); term <= end.Term || applied <= end.Last {
		return
	}

	var entry raft.Log
	if committed.log.GetLog(applied, &entry) == nil {
		committed.Add(entry.Index, entry.Term)
	}
}

// lineageOf returns what a request shows of the leader's log.
func lineageOf(request *raft.AppendEntriesRequest) (shown lineage.Lineage) {
	if previous := request.PrevLogEntry; previous > 0 {
		shown = append(shown, lineage.Span{Term: request.PrevLogTerm, First: previous, Last: previous})
	}

	for _, entry := range request.Entries {
		if len(shown) == 0 || shown.End().Term != entry.Term {
			shown = append(shown, lineage.Span{Term: entry.Term, First: entry.Index, Began: termStartTime(entry)})
		}
		shown[len(shown)-1].Last = entry.Index
	}
	return shown
}

// CheckSnapshot is CheckEntries for a snapshot. A snapshot does not show which entries it has replaced,
// so the guard asks its sender.
func (g *Guard) CheckSnapshot(request *raft.InstallSnapshotRequest, applied uint64) error {
	g.addApplied(request.Term, applied)
	own := g.config.Committed.Lineage()
	if len(own) == 0 {
		return nil
	}

	last := lineage.Lineage{{Term: request.LastLogTerm, First: request.LastLogIndex, Last: request.LastLogIndex}}
	if index, found := own.Contradicts(last); found {
		return g.refuse(request.RPCHeader, index)
	}

	ctx, cancel := context.WithTimeout(g.config.Work, compareTimeout)
	defer cancel()

	sender := cluster.NodeID(request.Addr)
	theirs := g.answerOf(ctx, sender)
	for !theirs.answered && wait.For(ctx, retryPause) {
		theirs = g.answerOf(ctx, sender)
	}
	if index, found := own.Contradicts(theirs.committed); found {
		return g.refuse(request.RPCHeader, index)
	}
	return errors.Join(g.Apart(), g.config.Work.Err())
}

// refuse notes that a leader has another entry at an index, and returns the error for it.
func (g *Guard) refuse(leader raft.RPCHeader, index uint64) error {
	g.createNote(index, []cluster.NodeID{cluster.NodeID(leader.Addr)})
	g.compare.Set()
	return fmt.Errorf("%s has committed a different entry at index %d: data directories were rolled back to an "+
		"earlier moment",
		g.config.Self.Node, index)
}

// createNote writes the note, unless there is one.
func (g *Guard) createNote(differs uint64, others []cluster.NodeID) {
	g.noting <- struct{}{}
	defer func() { <-g.noting }()
	if g.note.Load() != nil {
		return
	}

	note := Note{
		Incarnation: g.config.Self.Number, Found: time.Now().UTC().Truncate(time.Millisecond),
		Differs: differs, Committed: g.config.Committed.End().Last,
	}
	if err := writeNote(g.config.Dir, note); err != nil {
		g.config.Fail(err)
		return
	}
	g.note.Store(&note)
	g.config.Logger.Error("other nodes contradict entries that this node knows to be committed: data directories were "+
		"rolled back to an earlier moment; this node keeps its data, which demsd recover can read",
		"nodes", others, "differs", differs, "committed", note.Committed)
}

// clearNote removes the note once the node has gone on with the majority: the other history has lost.
func (g *Guard) clearNote(ctx context.Context) {
	note := g.note.Load()
	if note == nil || g.config.Committed.End().Last <= note.Committed || !g.config.Node.IsConfirmed(ctx) {
		return
	}

	g.noting <- struct{}{}
	defer func() { <-g.noting }()
	if err := RemoveNote(g.config.Dir); err != nil {
		g.config.Fail(err)
		return
	}
	g.note.Store(nil)
	g.config.Logger.Info("the majority has the same history as this node again")
}
