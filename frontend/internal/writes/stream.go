package writes

import (
	"context"
	"slices"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend/internal/members"
	"dems/internal/feature"
)

const (
	// MaxStreamReads is how many reads of one stream a batch holds. Each can have dems.MaxSeats tickets.
	MaxStreamReads = 128
	// singlesTimeout is how long batches stay small after one with a single request. Such a request
	// waits for the batches in flight and for its own.
	singlesTimeout = time.Second
)

// Replies are the answers of a majority to consecutive commands. They convert to frontend.Replies, which
// describes the fields.
type Replies struct {
	Results  []dems.Result
	Sequence uint64
	Agreeing int
	Asked    int
}

// DoSome executes the first of some commands that are Batchable, as frontend.Streamer describes. They are one
// request, and so part of one log entry: all are applied, in order, or none is. A stream has no other request
// until that is answered, so neither turns in the queue, nor repeated proposals, nor batches that overtake each
// other can reorder its commands.
func (p *Proposer) DoSome(ctx context.Context, commands []dems.Command) (Replies, error) {
	for {
		began := p.beginWrite()
		replies, err := p.await(ctx, &request{commands: commands, isStream: true})
		p.noteWrite(ctx, err, began)

		// The stream sends the commands from the first skipped one on again.
		for i := range replies.Results {
			if IsSkipped(&replies.Results[i]) {
				// Behind a user who is held back, the commands of other users are executed. They must not be sent again.
				isOvertaken := slices.ContainsFunc(replies.Results[i:], wasExecuted)
				replies.Results = replies.Results[:i]
				if isOvertaken {
					err = &dems.Error{Code: dems.Indeterminate}
				}
				break
			}
		}
		if len(replies.Results) > 0 || err != nil { // otherwise all were skipped, and go into the next batch
			return replies, err
		}
	}
}

func wasExecuted(result dems.Result) bool {
	return !IsSkipped(&result) && result.Code != dems.RateLimited && !result.Replayed
}

// Batchable returns how many of the first commands can go into a batch without further checks.
// Reads go through the log, where they see the commands before them, unless they return lists.
func Batchable(commands []dems.Command, level cluster.Level) int {
	reads := 0
	for i := range commands {
		command := &commands[i]
		if cluster.LevelOfCommand(command) > level {
			return i
		}
		if command.Op.Mutates() {
			continue
		}

		reads++
		if reads > MaxStreamReads || canBeLong(command.Op) {
			return i
		}
	}
	return len(commands)
}

// canBeLong reports whether the answer to a read is a list.
func canBeLong(op dems.Op) bool {
	return op == dems.GetBookingSchedule || op.Describe().Large || op.Parameters().Has(dems.ParamLimit)
}

// batchLimit returns how many commands the batch of some requests may have.
func (s *session) batchLimit(v *members.View, requests []*request) int {
	if slices.ContainsFunc(requests, func(r *request) bool { return !r.isStream && !r.recheck }) {
		s.lastSingle = time.Now()
	}
	if !feature.Has(v.Level(), feature.LargeBatches) || time.Since(s.lastSingle) < singlesTimeout {
		return cluster.MaxBatchCommands
	}
	return cluster.MaxStreamCommands
}

// fitStreams cuts the streams among some requests so that all fit into a batch of limit commands. Every
// request keeps its first command, and streams take turns for the room that is left.
//
// It moves streams to the end, so that their results never make the nodes skip a single request.
func fitStreams(requests []*request, limit int) {
	var streams []*request
	singles := requests[:0]
	bytes := 0
	for _, r := range requests {
		bytes += batchBytesOf(&r.commands[0])
		if r.isStream {
			streams = append(streams, r)
		} else {
			singles = append(singles, r)
		}
	}
	copy(requests[len(singles):], streams)

	room := limit - len(requests)
	for turn := 1; len(streams) > 0; turn++ {
		growing := streams[:0]
		for _, r := range streams {
			if turn == len(r.commands) {
				continue
			}

			size := batchBytesOf(&r.commands[turn])
			if room == 0 || bytes+size > cluster.MaxBatchBytes {
				r.commands = r.commands[:turn]
				continue
			}
			room--
			bytes += size
			growing = append(growing, r)
		}
		streams = growing
	}
}
