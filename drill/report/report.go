// Package report is the report of a drill: figures, broken invariants, a timeline. It computes the figures from a
// history, and owns the report's JSON form and its HTML page; demsctl prints the tables. It never talks to a cluster,
// it does not check responses, and it starts no goroutine.
package report

import (
	"cmp"
	"encoding/json/v2"
	"fmt"
	"slices"
	"time"

	"dems/drill/history"
)

// Report is the result of a drill. Times are seconds since it began, durations milliseconds. The
// drill fills it, Measure adds the figures of the operations, and Decide the verdict. It has many
// fields because it is also the file report.json.
type Report struct {
	Version    string         `json:"version"`           // of demsctl
	Scenario   string         `json:"scenario"`          // as it was asked for: leader-kill, all, …
	Seed       uint64         `json:"seed"`              // repeats the same load and the same choices
	Command    string         `json:"command,omitempty"` // the command line that runs it again, for people to copy
	Cluster    string         `json:"cluster"`           // what it ran against, for people
	Nodes      []string       `json:"nodes"`
	Began      time.Time      `json:"began"`
	Seconds    float64        `json:"seconds"` // how long it took; Measure raises it to the last return
	Passed     bool           `json:"passed"`  // there are no Objections
	Operations history.Counts `json:"operations"`
	Invariants []Invariant    `json:"invariants"`
	Histories  Histories      `json:"linearizability"`
	Writes     Service        `json:"writes"`
	Reads      Service        `json:"reads"`
	Rounds     []Round        `json:"rounds"`
	Slices     []Slice        `json:"timeline"`
	Leaders    []Leader       `json:"leaders"`
	Incidents  []Incident     `json:"incidents"`
	Kept       []string       `json:"kept"`            // files that belong to the report
	Notes      []string       `json:"notes,omitempty"` // what a reader should know besides
	Sale       *Sale          `json:"sale,omitzero"`   // of the scenario on-sale
}

// Sale is how the seats of a sale were sold, as its changes show it.
type Sale struct {
	Customers  int     `json:"customers"`
	Seats      int     `json:"seats"`
	Arrived    int     `json:"arrived"` // customers that have asked
	Joined     int     `json:"joined"`  // the waiting list; a customer who was too late joins again
	Offers     int     `json:"offers"`
	Expired    int     `json:"expired"` // orders and offers
	Sold       int     `json:"sold"`
	LastSoldAt float64 `json:"lastSoldAt"` // seconds

	Events    int `json:"events,omitzero"`
	Orders    int `json:"orders,omitzero"` // that were held
	Confirmed int `json:"confirmed,omitzero"`
	Released  int `json:"released,omitzero"`
	Scans     int `json:"scans,omitzero"`    // as the doors count them
	Admitted  int `json:"admitted,omitzero"` // tickets
}

// String returns the figures in words.
func (s *Sale) String() string {
	return fmt.Sprintf("%d of %d seats were sold after %.0f s. %d customers requested seats, %d joined a waiting "+
		"list, and %d got an offer. %d orders were held, %d confirmed and %d released; %d orders and offers "+
		"expired. Of %d scans, %d admitted a guest.", s.Sold, s.Seats, s.LastSoldAt, s.Arrived, s.Joined, s.Offers,
		s.Orders, s.Confirmed, s.Released, s.Expired, s.Scans, s.Admitted)
}

// Invariant is something that has to hold whatever is broken.
type Invariant struct {
	Name     string   `json:"name"`               // lost, double-applied, oversold, wrong answers, …
	Meaning  string   `json:"meaning"`            // its first sentence is a summary of up to 40 characters
	Broken   uint64   `json:"broken"`             // how often
	Examples []string `json:"examples,omitempty"` // the first few
}

const maxExamples = 5

// Break notes that the invariant was broken, with an example for people.
func (i *Invariant) Break(format string, arguments ...any) {
	i.Broken++
	if len(i.Examples) < maxExamples {
		i.Examples = append(slices.Clip(i.Examples), fmt.Sprintf(format, arguments...))
	}
}

// Histories is the result of the check for linearizability. Each group of events has a history.
type Histories struct {
	Checked         int      `json:"checked"`
	Operations      int      `json:"operations"`
	NotLinearizable int      `json:"notLinearizable"`
	Undecided       int      `json:"undecided"` // the time was up
	Seconds         float64  `json:"seconds"`
	Examples        []string `json:"examples,omitempty"`
}

// Service is the quality of writes or reads over the whole drill. Latencies are those of answered
// operations, all attempts together, and exact: P99MS is the smallest one that at least 99 of 100
// do not exceed.
type Service struct {
	Tried          uint64  `json:"tried"`
	Answered       uint64  `json:"answered"` // done or rejected
	P50MS          float64 `json:"p50Milliseconds"`
	P99MS          float64 `json:"p99Milliseconds"`
	P999MS         float64 `json:"p99.9Milliseconds"`
	MaxMS          float64 `json:"maxMilliseconds"`
	LongestPauseMS float64 `json:"longestPauseMilliseconds"` // without a response, although some waited
}

// Round is one failure and its repair. A time that does not apply, or was not seen, is 0. Rounds
// follow each other. Measure's figures cover the time from At to EndedAt. A round that has not
// ended lasts until the next one begins or the drill ends.
type Round struct {
	Scenario string  `json:"scenario"`
	Number   int     `json:"number"` // within the scenario, from 1
	Node     string  `json:"node"`   // what was broken
	What     string  `json:"what"`   // for people: "killed the leader n2"
	At       float64 `json:"at"`     // when, in seconds
	HealedAt float64 `json:"healedAt"`
	EndedAt  float64 `json:"endedAt"` // when every node was a healthy voter again
	// From At on:
	ElectMS   float64 `json:"electMilliseconds"`   // until a new leader was seen
	ConvictMS float64 `json:"convictMilliseconds"` // until the conviction was seen
	RepairMS  float64 `json:"repairMilliseconds"`  // until the node voted again
	// Measure fills these:
	WritePauseMS   float64 `json:"writePauseMilliseconds"`   // the longest pause, clipped to the round
	ReadPauseMS    float64 `json:"readPauseMilliseconds"`    // the same
	SlowestWriteMS float64 `json:"slowestWriteMilliseconds"` // among the answered writes that overlap the round
	SlowestReadMS  float64 `json:"slowestReadMilliseconds"`  // the same
	Unanswered     uint64  `json:"unanswered"`               // failed or unknown operations that overlap it
}

// Slice is a piece of the timeline. All are equally wide, so the last one may reach beyond the end.
type Slice struct {
	From    float64 `json:"from"` // seconds
	To      float64 `json:"to"`
	Writes  uint64  `json:"writes"` // answered in it
	Reads   uint64  `json:"reads"`
	Failed  uint64  `json:"failed"`            // given up in it, as failed or unknown
	WriteMS float64 `json:"writeMilliseconds"` // the slowest that was answered in it
	ReadMS  float64 `json:"readMilliseconds"`  // the slowest
	P50MS   float64 `json:"p50Milliseconds"`   // of all
	P99MS   float64 `json:"p99Milliseconds"`
}

// Leader is a time in which a node led, as the front end saw it.
type Leader struct {
	Node string  `json:"node"` // "" where none was known
	Term uint64  `json:"term"`
	From float64 `json:"from"`
	To   float64 `json:"to"`
}

// Incident is an incident that the cluster recorded during the drill.
type Incident struct {
	At       float64 `json:"at"` // seconds; when it was seen
	Sequence uint64  `json:"sequence"`
	Kind     string  `json:"kind"`
	Node     string  `json:"node,omitempty"`
	By       string  `json:"by,omitempty"`
	Detail   string  `json:"detail,omitempty"`
}

// Objections returns the reasons why the drill did not pass, a sentence each, the worst first. An
// invariant that was never checked and a load that nobody served prove nothing, so they are
// objections too.
func (r *Report) Objections() []string {
	var objections []string
	for _, invariant := range r.Invariants {
		if invariant.Broken > 0 {
			objections = append(objections, fmt.Sprintf("%s: %s", invariant.Name, times(invariant.Broken)))
		}
	}
	if n := r.Histories.NotLinearizable; n > 0 {
		objections = append(objections, fmt.Sprintf("not linearizable: %d of %d histories", n, r.Histories.Checked))
	}
	if n := r.Histories.Undecided; n > 0 {
		objections = append(objections, fmt.Sprintf("undecided: %d of %d histories", n, r.Histories.Checked))
	}
	if len(r.Invariants) == 0 {
		objections = append(objections, "no invariant was checked")
	}
	if r.Operations.Acknowledged == 0 {
		objections = append(objections, "no operation was acknowledged")
	}
	return objections
}

func times(n uint64) string {
	if n == 1 {
		return "once"
	}
	return fmt.Sprintf("%d times", n)
}

// RoundEnd returns when a round ended: if it did not, when the next one begins or the drill ends.
func (r *Report) RoundEnd(round int) float64 {
	if r.Rounds[round].EndedAt == 0 && round+1 < len(r.Rounds) {
		return r.Rounds[round+1].At
	}
	return cmp.Or(r.Rounds[round].EndedAt, r.Seconds)
}

// RoundAt returns the number, from 1, of the round that was running at the time seconds, or 0 if none was.
func (r *Report) RoundAt(seconds float64) int {
	for i := len(r.Rounds) - 1; i >= 0; i-- {
		if round := r.Rounds[i]; round.At <= seconds {
			if round.EndedAt > 0 && round.EndedAt < seconds {
				return 0
			}
			return i + 1
		}
	}
	return 0
}

// Decide sets Passed: no invariant is broken, every history is linearizable, everything could be
// decided, and there was something to decide.
func (r *Report) Decide() { r.Passed = len(r.Objections()) == 0 }

// MarshalJSON implements json.Marshaler. Lists are never null.
func (r Report) MarshalJSON() ([]byte, error) {
	type fields Report // without its method
	return json.Marshal(struct {
		Format int `json:"format"` // the version of this form
		fields
	}{1, fields(r)})
}

// Summary sums up several rounds.
type Summary struct {
	Scenario string // "" for all rounds together
	Rounds   int
	Open     int // how many did not end: not every node was a healthy voter again
	// Of the rounds that have such a time:
	Elect, Convict, Repair Spread
	// Of all rounds:
	WritePause, ReadPause Spread
	Unanswered            uint64 // operations, once for every round in which they were under way
}

// Spread sums up several times. Without any it is zero.
type Spread struct {
	Count    int
	MedianMS float64 // the lower one of the two in the middle
	MaxMS    float64
}

// Summaries returns one summary for each scenario, in the order of their first rounds.
func (r *Report) Summaries() []Summary {
	var list []Summary
	for _, round := range r.Rounds {
		if !slices.ContainsFunc(list, func(s Summary) bool { return s.Scenario == round.Scenario }) {
			list = append(list, r.summarize(round.Scenario))
		}
	}
	return list
}

func (r *Report) Total() Summary { return r.summarize("") }

func (r *Report) summarize(scenario string) Summary {
	s := Summary{Scenario: scenario}
	var elect, convict, repair, writePause, readPause []float64
	for _, round := range r.Rounds {
		if scenario != "" && round.Scenario != scenario {
			continue
		}
		s.Rounds++
		s.Unanswered += round.Unanswered
		if round.EndedAt == 0 {
			s.Open++
		}
		elect = append(elect, round.ElectMS)
		convict = append(convict, round.ConvictMS)
		repair = append(repair, round.RepairMS)
		writePause, readPause = append(writePause, round.WritePauseMS), append(readPause, round.ReadPauseMS)
	}
	s.Elect = spread(applying(elect))
	s.Convict = spread(applying(convict))
	s.Repair = spread(applying(repair))
	s.WritePause, s.ReadPause = spread(writePause), spread(readPause)
	return s
}

// applying removes the zeros from times. They stand for rounds to which the measurement does not apply.
func applying(times []float64) []float64 {
	return slices.DeleteFunc(times, func(ms float64) bool { return ms == 0 })
}

func spread(times []float64) Spread {
	if len(times) == 0 {
		return Spread{}
	}
	slices.Sort(times)
	return Spread{Count: len(times), MedianMS: times[(len(times)-1)/2], MaxMS: times[len(times)-1]}
}
