package cluster

import "math"

// MaxRefusals is how many of the newest refusals the state and a Testimony have.
const MaxRefusals = 1024

// Refusal names a command in the log that is not executed, because it has failed on a majority of the voters.
type Refusal struct {
	Index, Term uint64 // of the entry
	Position    int    // of the command in its batch, from 0
}

// RefusalFields is the binary form of a refusal.
func RefusalFields(c *Codec, r *Refusal) {
	c.Uints(&r.Index, &r.Term)
	Integer(c, &r.Position, MaxStreamCommands)
}

// RefusalsFields is the binary form of a list of refusals.
func RefusalsFields(c *Codec, all *[]Refusal) { List(c, all, math.MaxInt32, 3, RefusalFields) }

// Testimony is what a node tells its peers about commands that fail.
type Testimony struct {
	Node    Incarnation
	IsVoter bool
	Applied uint64
	Pending uint64    // the index of the entry for which it waits for its peers, or 0
	Failing Refusal   // a command that has failed on it, and that it has never executed; zero if there is none
	Notes   []Refusal // that it has made durable, in the order of the log
}
