// Package history records what the clients of a drill saw: operations, with the times of their
// calls and returns. It owns the recorder that clients share and the file that keeps a history. It
// judges nothing and starts no goroutine.
package history

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"time"

	"dems"
)

// Outcome is the state of an operation, as its client knows it; "" while it is under way.
type Outcome string

const (
	Answered Outcome = "answered" // there is a definite response: a success, or a rejection by the rules
	Failed   Outcome = "failed"   // it was certainly not applied, and never will be
	Unknown  Outcome = "unknown"  // it may have been applied at any time since the call, or may still be
)

// Operation is one operation as its client saw it. All its attempts share one idempotency key, so it takes effect at
// most once.
type Operation struct {
	Number uint64        `json:"number"` // in the order of the calls, from 1
	Group  int           `json:"group"`  // of events and customers; groups never change each other's responses
	Client int           `json:"client"` // a client waits for one response at a time
	Call   time.Duration `json:"call"`   // since the history began, in nanoseconds
	// Return is when the outcome was known; if it is Unknown, when its client gave up.
	Return  time.Duration `json:"return"`
	Command dems.Command  `json:"command,omitzero"` // without a time, which the front end sets
	Outcome Outcome       `json:"outcome"`
	Result  dems.Result   `json:"result,omitzero"` // lists have the events of the group alone
	Error   string        `json:"error,omitempty"` // the client's error, if there was no response
	Sent    time.Time     `json:"sent,omitzero"`   // the client's wall clock at Call; decides when holds can expire

	// Settings is set instead of Command if the operation sets the cluster's settings. They take effect in all groups
	// at some instant during the operation. Before the first such operation, the defaults apply.
	Settings *dems.Settings `json:"settings,omitzero"`
}

// String describes an operation, with command and result as they stand in a file.
func (o *Operation) String() string {
	text := fmt.Sprintf("operation %d of group %d, sent by client %d at %.6f s, %s", o.Number, o.Group, o.Client,
		o.Call.Seconds(), JSON(o.Command))
	if o.Settings != nil {
		text = fmt.Sprintf("operation %d, sent at %.6f s, the settings %s", o.Number, o.Call.Seconds(), JSON(o.Settings))
	}

	switch o.Outcome {
	case Answered:
		return text + fmt.Sprintf(", answered at %.6f s: %s", o.Return.Seconds(), JSON(o.Result))
	case Failed:
		return text + fmt.Sprintf(", failed at %.6f s: %s", o.Return.Seconds(), o.Error)
	}
	return text + ", whose outcome is unknown"
}

func JSON(value any) string {
	text, _ := json.Marshal(value) // commands and results can always be written
	return string(text)
}

// Counts says how operations fared, each counted once with all its attempts.
type Counts struct {
	Tried        uint64 `json:"tried"`
	Acknowledged uint64 `json:"acknowledged"` // done
	Refused      uint64 `json:"refused"`      // by the rules, which is a response too
	Failed       uint64 `json:"failed"`       // certainly not applied
	Unknown      uint64 `json:"unknown"`      // may have been applied
}

// Answered returns how many operations were done or rejected.
func (c Counts) Answered() uint64 { return c.Acknowledged + c.Refused }

// Count counts operations that have an outcome.
func Count(operations []Operation) Counts {
	counts := Counts{Tried: uint64(len(operations))}
	for i := range operations {
		*counts.of(&operations[i])++
	}
	return counts
}

// of returns the counter for the outcome of o.
func (c *Counts) of(o *Operation) *uint64 {
	switch {
	case o.Outcome == Failed:
		return &c.Failed
	case o.Outcome == Unknown:
		return &c.Unknown
	case o.Result.Code == dems.OK:
		return &c.Acknowledged
	}
	return &c.Refused
}

// Write writes a history: a line of JSON for each operation.
func Write(w io.Writer, operations []Operation) error {
	buffer := bufio.NewWriter(w)
	encoder := json.NewEncoder(buffer)
	for i := range operations {
		if err := encoder.Encode(&operations[i]); err != nil {
			return fmt.Errorf("operation %d: %w", operations[i].Number, err)
		}
	}
	return buffer.Flush()
}
