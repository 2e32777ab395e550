package simulation

import (
	"bytes"
	"cmp"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"dems"
	"dems/cluster"
	"dems/fsm"
	"dems/quorum"
)

// replay applies the log to the reference machine.
type replay struct {
	*history
	books
	machine *fsm.Machine
	reads   []read            // not checked yet, sorted by index
	lists   []listing         // likewise
	effects map[string][]byte // the results of requests, by key
	given   map[string]bool   // the outcomes of everything that was ordered

	electorates []electorate            // in the order of the log
	removed     map[cluster.NodeID]bool // for good
}

// read is an answer that has to hold at an index.
type read struct {
	index uint64
	*answer
}

// check replays the log. It returns the first error of the run, of the replay and of the books, so that none hides
// another: which of them a bug reaches first depends on how goroutines were scheduled.
func (h *history) check() error {
	h.mu.Lock()
	defer h.mu.Unlock()

	r := replay{history: h, machine: fsm.New(dems.DefaultCities()), removed: make(map[cluster.NodeID]bool)}
	r.effects, r.given = make(map[string][]byte), make(map[string]bool)
	err := r.run()
	return errors.Join(h.problem, err, r.broken)
}

// run applies all entries and checks the answers, up to the first error. That of the books does not stop it.
func (r *replay) run() error {
	h := r.history
	for i := range h.answers {
		if a := &h.answers[i]; a.reply.Result.Sequence == 0 { // answered without the log
			r.reads = append(r.reads, read{a.reply.Sequence, a}, read{max(a.reply.Sequence, a.floor), a})
		}
	}
	slices.SortFunc(r.reads, func(a, b read) int { return cmp.Compare(a.index, b.index) })
	r.lists = slices.SortedFunc(slices.Values(h.listings), func(a, b listing) int { return cmp.Compare(a.index, b.index) })
	slices.SortStableFunc(h.exports, func(a, b export) int { return a.position.Compare(b.position) })
	for _, index := range slices.Sorted(maps.Keys(h.entries)) {
		if err := r.checkReads(index); err != nil {
			return err
		}
		if err := r.apply(h.entries[index]); err != nil {
			return err
		}
	}
	if err := r.checkReads(h.last + 1); err != nil {
		return err
	}
	for i := range h.answers {
		if err := cmp.Or(r.checkOrdered(&h.answers[i]), r.checkVotes(&h.answers[i])); err != nil {
			return err
		}
	}
	if r.broken == nil {
		r.broken = r.checkFeed()
	}
	return errors.Join(r.machine.CheckInvariants(), r.machine.Snapshot().CheckInvariants(func() {}))
}

// apply applies an entry and checks its effects.
func (r *replay) apply(e *entry) error {
	before := rosterOf(r.machine)
	applied, err := e.applyTo(r.machine)
	if err != nil {
		return r.errorf(e.at, "the log cannot be replayed: %v", err)
	}
	if applied.Commands > 0 {
		decoded, err := cluster.DecodeEntry(e.Data)
		results, err2 := cluster.DecodeResults(applied.Results)
		if err != nil || err2 != nil {
			return r.errorf(e.at, "the entry at %d cannot be decoded: %v, %v", e.Index, err, err2)
		}
		if err := r.checkEffects(e, decoded.Batch.Commands, results); err != nil {
			return err
		}
	}
	for had := range e.states {
		if !r.wrong[had.incarnation] && had.digest != applied.StateDigest {
			return r.errorf(e.at, "%v was never made wrong and has state %s at %d instead of %s",
				had.incarnation, had.digest, e.Index, applied.StateDigest)
		}
	}
	if r.healthy.Applied == e.Index && r.healthy.Digest != applied.StateDigest {
		return r.errorf(e.at, "all nodes end with state %s at %d instead of %s",
			r.healthy.Digest, e.Index, applied.StateDigest)
	}
	if r.broken == nil {
		r.broken = r.checkFacts(e, &applied)
	}
	return cmp.Or(r.checkMembers(e, applied.Incidents), r.checkChange(e, &before))
}

// checkEffects checks that a request has the same result each time it is ordered, and that none is executed below the
// floor.
func (r *replay) checkEffects(e *entry, commands []dems.Command, results []dems.Result) error {
	for i := range commands {
		key, result := commands[i].Key, results[i]
		r.given[outcome(commands[i], result)] = true
		if level := r.machine.Level(); level < cluster.Floor && !strings.HasPrefix(key, oldKey) {
			return r.errorf(e.at, "%v %s is executed at %d, at level %d", commands[i].Op, key, e.Index, level)
		}
		if key == "" || result.Code == dems.Unavailable || result.Code == dems.RateLimited { // these store no key
			continue
		}
		if strings.HasPrefix(key, bugKey) != (result.Code == dems.CommandFailed) {
			return r.errorf(e.at, "%s has the result %v at %d", key, result.Code, e.Index)
		}
		r.broken = cmp.Or(r.broken, r.checkStream(e, &commands[i], &result))
		result.Replayed = false
		if before, known := r.effects[key]; known && !bytes.Equal(before, encode(result)) {
			return r.errorf(e.at, "%s has another result at %d than before: %+v", key, e.Index, result)
		}
		r.effects[key] = encode(result)
	}
	return nil
}

// checkMembers checks the convictions and replacements of an entry.
func (r *replay) checkMembers(e *entry, incidents []cluster.Incident) error {
	for _, incident := range incidents {
		convicted := cluster.Incarnation{Node: incident.Node, Number: incident.Incarnation}
		roster := quorum.Roster{MemberStatuses: r.machine.MemberStatuses()}
		status, _ := roster.Of(incident.Node)
		byHand := strings.HasPrefix(incident.By, "alice via fe") ||
			incident.By == "" && status.ByHand // a lying leader can claim this
		if incident.Kind == cluster.ConvictionIncident && !byHand && !r.wrong[convicted] {
			return r.errorf(e.at, "%v was never made wrong and is convicted at %d by %q: %s",
				convicted, e.Index, incident.By, incident.Detail)
		}
	}
	replaced := slices.DeleteFunc(r.machine.MemberStatuses(), func(member cluster.MemberStatus) bool {
		return member.Condition != cluster.Expelled && member.Condition != cluster.Rejoining
	})
	if len(replaced) > 1 {
		return r.errorf(e.at, "%d nodes are being replaced at once at %d: %v", len(replaced), e.Index, replaced)
	}
	members := quorum.Roster{Members: r.machine.Members()}
	for _, removed := range r.removals {
		if removed.known == e.Index && members.Has(removed.incarnation) {
			return r.errorf(e.at, "%v is emptied while it is a member at %d", removed.incarnation, e.Index)
		}
	}
	return nil
}

// checkReads checks the reads that have to hold before the entry with an index.
func (r *replay) checkReads(before uint64) error {
	for len(r.reads) > 0 && r.reads[0].index < before {
		read := r.reads[0]
		r.reads = r.reads[1:]
		expected := r.machine.Query(&cluster.Query{Kind: cluster.OperationQuery, Command: read.command})
		if got := encode(read.reply.Result); !bytes.Equal(got, expected.Result) {
			return r.errorf(read.at,
				"%v was answered with %+v, which does not hold at %d (answered from %d, asked after %d)",
				read.command.Op, read.reply.Result, read.index, read.reply.Sequence, read.floor)
		}
	}
	return r.checkListings(before)
}

// checkOrdered checks an answer to a command that went through the log: it is the result of the
// first entry with the command.
func (r *replay) checkOrdered(a *answer) error {
	result := a.reply.Result
	if result.Sequence == 0 {
		return nil
	}
	if result.Sequence <= a.floor {
		return r.errorf(a.at, "%v was answered from %d, but asked after %d was answered",
			a.command.Op, result.Sequence, a.floor)
	}
	if r.given[outcome(a.command, result)] {
		return nil
	}
	return r.errorf(a.at, "%v %s was answered with %+v, which is not what the entry gave",
		a.command.Op, a.command.Key, a.reply.Result)
}

// outcome identifies a command and its result, whenever it was sent.
func outcome(command dems.Command, result dems.Result) string {
	command.Time, result.Replayed = time.Time{}, false
	if command.OmitsPolicy() {
		command.Bookings = dems.Rebook // as the log has it below level 11, and the history always
	}
	return jsonOf(command) + string(encode(result))
}

func encode(result dems.Result) []byte { return cluster.AppendResults(nil, []dems.Result{result}) }
