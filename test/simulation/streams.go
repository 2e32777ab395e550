package simulation

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"dems"
	"dems/cluster"
	"dems/frontend"
	"dems/internal/wait"
	"dems/test/faultnet"
)

const (
	// streamKey begins the keys of a streamer. A number follows that counts its mutations.
	streamKey = "stream-"
	// streamLines is the length of a stream, and how many lines are offered at once at most.
	streamLines = 16
	// streamDelay is the distance of officeFrontEnd from the nodes when it is to be killed in mid-stream.
	streamDelay = 5 * time.Millisecond
)

// wordy is the longest description.
var wordy = strings.Repeat("🎟", dems.MaxDescriptionCharacters)

// streamer sends one batch stream after the other. It resumes a broken one at any front end.
type streamer struct {
	*office
	random   *rand.Rand
	lines    []dems.Command // of the present stream, without an answer
	floor    uint64         // the highest index of an answer before it began
	keys     int
	segments int           // how many more it fills
	sending  chan struct{} // gets a value, if somebody waits, when lines are sent
}

func newStreamer(o *office) *streamer {
	random := o.stream(streamerStream)
	return &streamer{office: o, random: random, segments: random.IntN(3), sending: make(chan struct{})}
}

func (s *streamer) run(ctx context.Context) {
	for wait.For(ctx, upTo(s.random, 2*faultInterval)) {
		if len(s.lines) == 0 {
			s.begin()
		}
		_ = s.send(ctx) // the same lines are sent again
	}
}

// begin draws the lines of a stream. Some streams are so wordy that they fill a segment.
func (s *streamer) begin() {
	if s.segments > 0 {
		s.segments--
		s.lines = filler()
	}
	for len(s.lines) < streamLines {
		s.lines = append(s.lines, s.anyCommand(s.random))
	}

	for i := range s.lines {
		if s.lines[i].Op.Mutates() {
			s.lines[i].Key = fmt.Sprint(streamKey, s.keys)
			s.keys++
		}
	}
	s.floor = s.history.acknowledged()
}

// filler returns commands whose facts fill a segment. They are refused, so the state stays small.
func filler() []dems.Command {
	event := officeEvent(officeEvents)
	put := dems.Command{
		Op: dems.AddEvent, By: managerOf(event), Event: event, Capacity: 1,
		Patch: dems.NewPatch(dems.Details{Description: wordy}), If: dems.Precondition{Exists: true},
	}
	return slices.Repeat([]dems.Command{put}, cluster.SegmentBytes/len(wordy)+1)
}

// send offers some lines to a front end, and records the answers.
func (s *streamer) send(ctx context.Context) error {
	core, skew := s.frontEnd(s.random)
	offered := slices.Clone(s.lines[:min(len(s.lines), 1+s.random.IntN(streamLines))])
	for i := range offered {
		s.history.stamp(&offered[i], skew)
	}

	if core == (*s.cores.Load())[0] {
		select {
		case s.sending <- struct{}{}:
		default:
		}
	}

	answered, err := s.offer(ctx, core, offered, s.floor)
	s.lines = s.lines[answered:]
	return err
}

// sendAtOnce offers some lines once, under keys that begin with a name.
func (o *office) sendAtOnce(
	ctx context.Context, core *frontend.Core, skew time.Duration, name string, lines []dems.Command,
) {
	for i := range lines {
		if lines[i].Op.Mutates() {
			lines[i].Key = fmt.Sprint(name, "-", i)
		}
		o.history.stamp(&lines[i], skew)
	}
	_, _ = o.offer(ctx, core, lines, o.history.acknowledged())
}

// offer gives a front end some lines, records the answers, and returns how many there are. Floor is the highest
// index of an answer that came before the lines were first offered.
func (o *office) offer(ctx context.Context, core *frontend.Core, lines []dems.Command, floor uint64) (int, error) {
	ctx, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()
	replies, err := core.DoSome(ctx, lines)

	for i, result := range replies.Results {
		got := answer{command: lines[i], floor: floor, at: time.Now()}
		got.reply.Result, got.reply.Sequence = result, replies.Sequence
		got.reply.Agreeing, got.reply.Asked = replies.Agreeing, replies.Asked
		if !lines[i].Op.Mutates() && result.Sequence != 0 { // the read has bypassed the log, and holds at that index
			got.reply.Sequence = result.Sequence
			got.reply.Result.Sequence = 0
		}
		o.history.answered(got)

		if result.Replayed {
			o.logger.Info("a line of a stream is replayed")
		}
	}
	return len(replies.Results), err
}

// finish sends the rest of the last stream. Run has to have ended.
func (s *streamer) finish(ctx context.Context) error {
	for deadline := time.Now().Add(probeTimeout); len(s.lines) > 0; {
		if err := s.send(ctx); err != nil && (time.Now().After(deadline) || !wait.For(ctx, pollInterval)) {
			return fmt.Errorf("the cluster is healthy, but a stream cannot be resumed: %w", err)
		}
	}
	return nil
}

// interruptStream kills officeFrontEnd, the leader or both while lines are on their way. They start again at once.
func (o *office) interruptStream(ctx context.Context, random *rand.Rand) {
	for _, id := range o.IDs() {
		o.Network.SetLink(o.Address(id), officeFrontEnd+":7000", faultnet.Link{Delay: streamDelay})
	}

	select {
	case <-o.streamer.sending:
	case <-time.After(2 * faultInterval):
		return
	}
	time.Sleep(upTo(random, streamDelay))

	victims := random.IntN(3)
	o.logger.Info("a stream is interrupted", "front end", victims != 0, "leader", victims != 1)
	if victims != 0 {
		o.restartFrontEnd()
	}

	leader := o.statusOf(ctx, o.shuffled(random)[0]).Leader
	if victims != 1 && slices.Contains(o.running(), leader) && !o.lying[leader] {
		o.stop(leader, true)
		o.start(leader)
	}
}
