package history

import (
	"strings"
	"sync"
	"time"

	"dems"
)

// maxErrorBytes bounds the text of a client's error in a history.
const maxErrorBytes = 512

// Recorder collects what clients do. It is safe for concurrent use.
type Recorder struct {
	began time.Time

	// mu guards the list and every operation in it. Calls are timed under it, so numbers and calls
	// have one order.
	mu      sync.Mutex
	pending []*Pending
	counts  Counts
}

// Pending is an operation that has begun. Its client, and nobody else, settles it, and may read the Operation. A
// response and a failure are final. An unknown outcome may still become a response.
type Pending struct {
	Operation
	recorder *Recorder
}

func NewRecorder() *Recorder               { return &Recorder{began: time.Now()} }
func (r *Recorder) Began() time.Time       { return r.began }
func (r *Recorder) Elapsed() time.Duration { return time.Since(r.began) }

// Begin records that a client is about to send an operation.
func (r *Recorder) Begin(group, client int, command dems.Command) *Pending {
	return r.begin(Operation{Group: group, Client: client, Command: command})
}

// BeginSettings records that settings are about to be sent to the cluster, or that it had them when the drill began.
func (r *Recorder) BeginSettings(settings dems.Settings) *Pending {
	return r.begin(Operation{Settings: &settings})
}

func (r *Recorder) begin(o Operation) *Pending {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.counts.Tried++
	now := time.Now()
	call := now.Sub(r.began)
	o.Number = r.counts.Tried
	o.Call = call
	o.Return = call
	o.Sent = now.UTC()
	p := &Pending{recorder: r, Operation: o}
	r.pending = append(r.pending, p)
	return p
}

// Settle records the outcome of an attempt: a response, whose lists must not be changed any more, or an error. The
// failure of a later attempt leaves an unknown outcome unknown.
func (p *Pending) Settle(outcome Outcome, result dems.Result, err error) {
	r := p.recorder
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case p.Outcome == Answered || p.Outcome == Failed:
		return
	case p.Outcome == Unknown:
		r.counts.Unknown--
		if outcome == Failed {
			outcome = Unknown
		}
	}
	p.Outcome = outcome
	p.Return = r.Elapsed()
	p.Result = result
	p.Error = errorText(err)
	*r.counts.of(&p.Operation)++
}

// errorText returns the text of an error, shortened to maxErrorBytes of valid UTF-8.
func errorText(err error) string {
	if err == nil {
		return ""
	}
	text := strings.ToValidUTF8(err.Error(), "?")
	return strings.ToValidUTF8(text[:min(len(text), maxErrorBytes)], "")
}

// Counts returns how operations have fared so far.
func (r *Recorder) Counts() Counts {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.counts
}

// Operations returns what was recorded so far, in the order of the calls. Operations under way are
// unknown, as of now. The lists in results are shared and must not be changed.
func (r *Recorder) Operations() []Operation {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := r.Elapsed()
	operations := make([]Operation, len(r.pending))
	for i, p := range r.pending {
		operations[i] = p.Operation
		if o := &operations[i]; o.Outcome == "" {
			o.Outcome = Unknown
			o.Return = now
			o.Error = "there was no answer yet"
		}
	}
	return operations
}
