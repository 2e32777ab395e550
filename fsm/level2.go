package fsm

import (
	"dems"
	"dems/cluster"

	"github.com/zeebo/xxh3"
)

// boxOffice is the numbers that level 2 adds to the head of the state. They are zero at level 1.
type boxOffice struct {
	lastRevision uint64 // of any event, so none is used twice
	lastClaim    uint64 // number of the newest hold or wait; they are numbered in order
	now          confirmedTime
}

func boxOfficeFields(c *cluster.Codec, b *boxOffice) {
	c.Uints(&b.lastRevision, &b.lastClaim, &b.now.atLeast, &b.now.atMost, &b.now.version)
}

// level2Head returns the hash of what changes with nearly every entry at level 2. It is computed for
// each digest and not kept in a sum.
func (s *state) level2Head() hash {
	tail := s.history.Tail
	c := cluster.NewWriter(make([]byte, 0, 256))
	boxOfficeFields(c, &s.boxOffice)
	cluster.HistoryHeadFields(c, &s.history)

	rest := xxh3.HashSeed(tail[len(tail)-len(tail)%tailPieceBytes:], tailSeed)
	c.Uint(&rest)
	return xxh3.Hash128Seed(c.Data(), level2HeadSeed)
}

// beginRevisions gives every event revision 1. That changes what reads answer, so it touches the events.
func (m *Machine) beginRevisions() {
	for state, e := range m.allEvents() {
		e = m.openEvent(state, e)
		e.revision, m.lastRevision = 1, 1
		m.closeEvent(state, e)
	}
}

// allows reports whether the level allows a command.
func (s *state) allows(command *dems.Command) bool {
	return cluster.LevelOfCommand(command) <= s.Level()
}
