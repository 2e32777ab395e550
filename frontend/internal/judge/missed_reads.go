package judge

import (
	"sync"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend/internal/members"
	"dems/quorum"
)

// While an event is on sale, a slow node always reads a later state than the majority has. Its results can't be compared,
// so it gets no strikes, however wrong it is. The nodes can still check it, because they choose the state for a check
// themselves. So such missed reads lead to hints, too.

// A node that is merely far away misses reads all the time. So after the hints for one kind of read, the judge ignores
// that kind for firstMissPause. The pause doubles up to lastMissPause.
const (
	firstMissPause = 5 * time.Second
	lastMissPause  = time.Minute
	// exportMissPause applies to exports instead, because a check makes every node encode the whole state several times.
	exportMissPause = time.Hour
)

// MissedRead notes that voter was too late for its result of read to be compared. That is no strike. But after
// quorum.WrongReads missed or wrong reads of one kind, the nodes have enough hints to check the voter.
func (j *Judge) MissedRead(voter cluster.Incarnation, read cluster.Read) {
	j.countSuspicious(voter, read, true)
}

// HasTimedOut reports whether a failed request to n, which was sent at the time sent, is a missed read. It isn't if n is
// down, because a check would get no result either.
func HasTimedOut(n *members.Node, sent time.Time) bool {
	return time.Since(sent) >= members.NodeTimeout && n.Peer().Answers
}

func (j *Judge) countSuspicious(voter cluster.Incarnation, read cluster.Read, isMissed bool) {
	for range j.missedReads.count(voter, &read, isMissed, time.Now()) {
		j.Hint(voter, read)
	}
}

// missedReads counts the missed reads of each node. The zero value is ready for concurrent use.
type missedReads struct {
	mu    sync.Mutex
	kinds map[kindOfRead]missCount
}

// kindOfRead identifies the reads that run the same code on a node. They are counted separately, so that frequent reads
// don't keep a rare one from being checked.
type kindOfRead struct {
	node    cluster.NodeID
	call    cluster.ReadKind
	query   cluster.QueryKind
	op      dems.Op
	subject dems.BrowseSubject
}

func kindOf(node cluster.NodeID, read *cluster.Read) kindOfRead {
	return kindOfRead{node: node, call: read.Kind, query: read.Query.Kind, op: read.Query.Command.Op, subject: read.Query.Browse.Subject}
}

type missCount struct {
	incarnation   uint64
	missed, wrong int           // since the last hints
	pause         time.Duration // after the last hints
	pauseEnds     time.Time
}

// count counts a read that was missed, or else wrong. It returns how many hints are due. That doesn't include those for
// wrong reads, which are sent immediately.
func (m *missedReads) count(voter cluster.Incarnation, read *cluster.Read, isMissed bool, now time.Time) (hints int) {
	kind := kindOf(voter.Node, read)

	m.mu.Lock()
	defer m.mu.Unlock()

	c := m.kinds[kind]
	if c.incarnation != voter.Number {
		c = missCount{incarnation: voter.Number}
	}
	switch {
	case now.Before(c.pauseEnds):
		return 0
	case isMissed:
		c.missed++
	default:
		c.wrong++
	}

	if c.missed+c.wrong == quorum.WrongReads {
		hints = c.missed
		pause := min(max(2*c.pause, firstMissPause), lastMissPause)
		if read.Kind == cluster.ExportRead {
			pause = exportMissPause
		}
		c = missCount{incarnation: voter.Number, pause: pause, pauseEnds: now.Add(pause)}
	}
	if m.kinds == nil {
		m.kinds = map[kindOfRead]missCount{}
	}
	m.kinds[kind] = c
	return hints
}
