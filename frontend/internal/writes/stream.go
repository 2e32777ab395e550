package writes

import (
	"context"
	"slices"
	"time"

	"dems"
	"dems/cluster"
)

const (
	// singlesTimeout is how long batches stay small after a batch that contained a "single": an ordinary request that is
	// not part of a batch stream. A single has to wait for the batches in flight and for its own batch, so large batches
	// would slow it down.
	singlesTimeout = time.Second
)

// Replies are the results that a majority of the nodes returned for consecutive commands.
type Replies struct {
	Results  []dems.Result
	Sequence uint64 // a log index at which all have been executed
	Agreeing int    // the lowest number of nodes that agreed on any of the results
	Asked    int    // nodes that were asked
}

// DoSome executes a prefix of commands, as frontend.Core.DoSome describes. All commands must be Batchable.
//
// The prefix is one request, and therefore part of one log entry, which is applied in order or not at all. A stream
// submits its next request only after this one has been answered. So its commands cannot be reordered by turns in the
// queue, by repeated proposals, or by batches that overtake each other.
func (p *Proposer) DoSome(ctx context.Context, commands []dems.Command) (Replies, error) {
	for {
		began := p.beginWrite()
		replies, err := p.await(ctx, &request{commands: commands, isStream: true})
		p.noteWrite(ctx, err, began)

		// The results are cut off at the first skipped command, so that the caller sends the commands from there on
		// again.
		for i := range replies.Results {
			if IsSkipped(&replies.Results[i]) {
				// A stream can have commands of several users. If the nodes hold back one user's command, they skip
				// that user's later commands, but execute those of other users. Sending the rest again would execute
				// those twice, so the stream fails instead.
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

// wasExecuted reports whether the nodes executed the command of result in this batch. RateLimited means that they held
// it back, because similar commands have recently triggered a bug.
func wasExecuted(result dems.Result) bool {
	return !IsSkipped(&result) && result.Code != dems.RateLimited && !result.Replayed
}

// Batchable returns how many of the first commands can go into one batch, in a cluster whose feature level is level. It
// stops at a read, and at a command that needs a higher level.
func Batchable(commands []dems.Command, level cluster.Level) int {
	for i := range commands {
		if command := &commands[i]; !command.Op.Mutates() || cluster.LevelOfCommand(command) > level {
			return i
		}
	}
	return len(commands)
}

// batchLimit returns the most commands that the batch of requests may have. The limit is higher while only batch
// streams are writing; see singlesTimeout.
func (s *session) batchLimit(requests []*request) int {
	if slices.ContainsFunc(requests, func(r *request) bool { return !r.isStream && !r.isProbe }) {
		s.lastSingle = time.Now()
	}
	if time.Since(s.lastSingle) < singlesTimeout {
		return cluster.MaxBatchCommands
	}
	return cluster.MaxStreamCommands
}

// fitStreams shortens the batch streams among requests so that all requests fit into a batch of limit commands. Every
// request keeps its first command, and the streams take turns for the remaining room.
//
// It also moves the streams to the end of requests. The nodes skip the rest of a batch once its results are too large,
// and an ordinary request should not be skipped because of a stream's results.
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
