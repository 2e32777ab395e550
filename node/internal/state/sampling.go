package state

import (
	"context"
	"time"

	"dems/fsm"
)

// Sampling marks a read that is repeated for a check; see cluster.ReadChecker. It travels in the context, so that the
// read takes the same path as a front end's, and hits the same bugs. Only the choice of the state differs: the nodes
// meet at an index, whatever the kind of read.
type Sampling struct {
	Period time.Duration // see Meet
	Index  uint64        // of the state that the read has used; set by MeetFor
}

type samplingKey struct{}

// WithSampling returns a context for one read that is marked with sampling.
func WithSampling(ctx context.Context, sampling *Sampling) context.Context {
	return context.WithValue(ctx, samplingKey{}, sampling)
}

// SamplingOf returns the mark of the read that ctx belongs to, or nil if it is an ordinary read.
func SamplingOf(ctx context.Context) *Sampling {
	sampling, _ := ctx.Value(samplingKey{}).(*Sampling)
	return sampling
}

// MeetFor is like Meet, and records the index in sampling.
func (s *State) MeetFor(ctx context.Context, sampling *Sampling, inspect func(*fsm.Machine)) error {
	return s.Meet(ctx, sampling.Period, func(machine *fsm.Machine) {
		sampling.Index = machine.Index()
		inspect(machine)
	})
}
