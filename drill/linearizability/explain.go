package linearizability

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/anishathalye/porcupine"

	"dems/drill/history"
)

// Violation is a group whose history no ordering explains.
type Violation struct {
	Group int
	// AlongLog means that the responses cannot be explained with the writes in log order, which a correct server follows.
	// The search among all other orderings was undecided.
	AlongLog bool
	// The following fields are set only for the first maxExplained violations.
	Operations  []history.Operation // that have to be explained
	Unplaced    history.Operation   // the first response that does not fit into the ordering that gets furthest
	Explanation string              // for people
}

func (v Violation) String() string {
	text := fmt.Sprintf("No ordering of the operations explains the responses in group %d.", v.Group)
	if v.AlongLog {
		text = fmt.Sprintf("No ordering that follows the log explains the responses in group %d.", v.Group)
	}
	return strings.TrimSpace(text + " " + v.Explanation)
}

// explain finds the valid partial ordering that gets furthest into the history, and describes the response at which it
// fails.
func (v *Violation) explain(ctx context.Context, g group, options Options) {
	v.Operations = relevant(g.operations)
	s := newSearch(ctx, v.Operations, v.AlongLog, options)
	_, info := porcupine.CheckOperationsVerbose(s.model(), s.history(), 0)
	var furthest []int
	for _, order := range append(info.PartialLinearizations()[0], nil) {
		if left := s.firstLeftOut(order); v.Unplaced.Number == 0 || byReturn(left, v.Unplaced) > 0 {
			furthest, v.Unplaced = order, left
		}
	}
	at := start()
	// Replay that ordering to get its state. This needs a new search, because s may have used up its time or memory.
	again := newSearch(context.Background(), v.Operations, v.AlongLog, Options{}.withDefaults())
	for _, place := range furthest {
		at = cmp.Or(again.step(at, &again.operations[place]), at)
	}
	command := v.Unplaced.Command
	command.Time = v.Unplaced.Sent
	_, rules := at.possible[0].state.Do(&command)
	v.Explanation = fmt.Sprintf("The best one explains %d of %d, and then fails at %s. At that point, the state is: %s. "+
		"The booking rules would return: %s.", at.answered, s.answered, &v.Unplaced, at.possible[0].state, history.JSON(rules))
}

// firstLeftOut returns the earliest answered operation that is not in order, a list of indexes into s.operations.
func (s *search) firstLeftOut(order []int) (first history.Operation) {
	placed := make([]bool, len(s.operations))
	for _, place := range order {
		placed[place] = true
	}
	for i, o := range s.operations {
		if !placed[i] && o.Outcome == history.Answered && (first.Number == 0 || byReturn(*o.Operation, first) < 0) {
			first = *o.Operation
		}
	}
	return first
}

func byReturn(a, b history.Operation) int {
	return cmp.Or(cmp.Compare(a.Return, b.Return), cmp.Compare(a.Number, b.Number))
}

// WriteHTML writes a page on which the operations of the violation are shown on a timeline, with the orderings that get
// furthest. ctx bounds the search for those.
func (v Violation) WriteHTML(ctx context.Context, w io.Writer) error {
	s := newSearch(ctx, v.Operations, false, Options{MemoryBytes: 1 << 27}.withDefaults())
	_, info := porcupine.CheckOperationsVerbose(s.model(), s.history(), 0)
	// The page needs the states, so a new search repeats the orderings that were found.
	shown := newSearch(context.Background(), v.Operations, false, Options{}.withDefaults())
	return porcupine.Visualize(shown.model(), info, w)
}
