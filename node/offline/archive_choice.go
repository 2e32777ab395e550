package offline

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"dems/cluster"
	"dems/internal/stored/logfile"
	"dems/node/internal/timeline"
)

// candidate is one of several histories, with a summary of the latest state that it can recover.
type candidate struct {
	history     *timeline.History
	from, until time.Time

	hasState        bool // the fields below are known
	isComplete      bool // nothing has kept the state from reaching the end of the history
	events, tickets int
	ancestry        []cluster.Digest // see fsm.Machine.Ancestry
	lossAccepted    time.Time        // see cluster.Topology

	ancestors []*candidate // see descendsFrom
}

// descendsFrom reports whether c was restored from a backup of other, directly or through other clusters.
func (c *candidate) descendsFrom(other *candidate) bool { return slices.Contains(c.ancestors, other) }

// replaces reports whether c has taken over from other. A rehearsal hasn't, because the original kept running.
func (c *candidate) replaces(other *candidate) bool {
	if c.hasGivenUp(other) {
		return true
	}

	// Two kinds of ancestor may have left no proof, but have no ticket that could be recovered either: one that was
	// restored before its first sale, and one whose log was copied without any backup.
	isRemnant := other.isComplete && other.tickets == 0 || len(other.history.Backups) == 0
	mayBeRestored := c.hasState && !c.history.Has(1)
	return (c.descendsFrom(other) || isRemnant && mayBeRestored) && !other.until.After(c.from)
}

// hasGivenUp reports whether other is a branch that a rollback has cut off, and whose loss an operator has accepted in c.
func (c *candidate) hasGivenUp(other *candidate) bool {
	isBranch := c.history.Cluster == other.history.Cluster
	return isBranch && c.lossAccepted.After(other.lossAccepted) && !other.until.After(c.lossAccepted)
}

// follows reports whether the revocations and erasures of c were meant for the data of other. That is so for two
// branches of a rolled-back cluster, and for a cluster that began after other had stopped. It isn't for a rehearsal.
func (c *candidate) follows(other *candidate) bool {
	return c.history.Cluster == other.history.Cluster || !other.until.After(c.from)
}

type candidates []*candidate

// findAncestors sets the ancestors of all.
func (all candidates) findAncestors(ctx context.Context) {
	for _, c := range all {
		origin := originOf(ctx, c.history)
		for _, other := range all {
			// The ancestry outlasts the pruning of the log, but lacks a cluster that had issued no ticket.
			shared := len(other.ancestry)
			hasInherited := shared > 0 && len(c.ancestry) > shared && slices.Equal(c.ancestry[:shared], other.ancestry)
			if hasInherited || shared == len(c.ancestry) && other != c && passesThrough(ctx, other.history, origin) {
				c.ancestors = append(c.ancestors, other)
			}
		}
	}

	for _, between := range all {
		for _, c := range all {
			for _, earlier := range between.ancestors {
				if c.descendsFrom(between) && !c.descendsFrom(earlier) {
					c.ancestors = append(c.ancestors, earlier)
				}
			}
		}
	}
}

// originOf returns the backup from which h was restored, or zero if its log doesn't begin with a restore.
func originOf(ctx context.Context, h *timeline.History) (origin cluster.BackupID) {
	_ = h.Read(ctx, 0, func(first *logfile.Entry, _ cluster.Digest) error { // a replay reports any error
		if entry, err := cluster.DecodeEntry(first.Data); err == nil && entry.Kind == cluster.RestoreEntry {
			origin = entry.Backup
		}
		return errEnough
	})
	return origin
}

// passesThrough reports whether the cluster of h once had the state of the backup id.
func passesThrough(ctx context.Context, h *timeline.History, id cluster.BackupID) bool {
	r, err := (&archive{history: h}).rebuild(ctx, id.Index)
	return err == nil && r.machine.BackupID() == id
}

// isEmpty reports whether c is like the cluster of a new server. One that has removed the events it inherited is not.
func (all candidates) isEmpty(c *candidate) bool {
	hasInherited := slices.ContainsFunc(all, func(other *candidate) bool { return other.events > 0 && c.descendsFrom(other) })
	return c.isComplete && c.events == 0 && !hasInherited
}

// current returns the history that has replaced all others that are not empty, or nil.
func (all candidates) current() *candidate {
	inUse := slices.DeleteFunc(slices.Clone(all), all.isEmpty)
	for _, c := range inUse {
		if !slices.ContainsFunc(inUse, func(other *candidate) bool { return other != c && !c.replaces(other) }) {
			return c
		}
	}
	return nil
}

// successors returns the names of the histories that descend from c, or "".
func (all candidates) successors(c *candidate) string {
	var names []string
	for _, other := range all {
		if other.descendsFrom(c) {
			names = append(names, other.history.Name)
		}
	}
	return strings.Join(names, ", ")
}

func (all candidates) describe(c *candidate) string {
	content := fmt.Sprintf("%d tickets, %d events", c.tickets, c.events)
	switch {
	case !c.hasState:
		content = "no usable backup"
	case !c.isComplete:
		content += " before a missing or unusable file"
	}

	text := fmt.Sprintf("%s  %s, %s", c.history.Name, content, c.history)
	if names := all.successors(c); names != "" {
		text += "; continued by " + names
	}
	if slices.ContainsFunc(all, func(other *candidate) bool { return other.hasGivenUp(c) }) {
		text += "; its loss was accepted"
	}
	return text
}

// askForChoice returns an error that gives cause, and lists the histories.
func (all candidates) askForChoice(cause string) error {
	var list strings.Builder
	for _, c := range all {
		list.WriteString("\n  --history " + all.describe(c))
	}
	return fmt.Errorf("%s. The histories are, oldest first:%s\n"+
		"Next: run the command again with the flag of the history that has your sales", cause, &list)
}

// choose sets a.history to the one of histories whose name begins with prefix, or to the current one if prefix is "".
func (a *archive) choose(ctx context.Context, histories []*timeline.History, prefix string) error {
	histories = withoutMisdated(ctx, histories)
	isNamed := func(h *timeline.History) bool { return strings.HasPrefix(h.Name, strings.ToLower(prefix)) }
	if len(histories) == 1 && isNamed(histories[0]) {
		a.history = histories[0]
		return nil
	}

	var all candidates
	for _, h := range histories {
		all = append(all, a.summarize(ctx, h))
	}
	all.findAncestors(ctx)
	if err := ctx.Err(); err != nil {
		return err
	}
	slices.SortStableFunc(all, func(a, b *candidate) int { return cmp.Or(a.from.Compare(b.from), a.until.Compare(b.until)) })

	chosen := all.current()
	if prefix != "" {
		named := slices.DeleteFunc(slices.Clone(all), func(c *candidate) bool { return !isNamed(c.history) })
		if len(named) != 1 {
			return all.askForChoice(fmt.Sprintf("--history %q matches %d histories", prefix, len(named)))
		}
		chosen = named[0]
	}
	if chosen == nil {
		return all.askForChoice(fmt.Sprintf("the directories contain %d histories, and none has clearly replaced the "+
			"others, as after a rehearsal or a rollback", len(all)))
	}

	a.history = chosen.history
	a.details.History = chosen.history.Name
	for _, other := range all {
		if other != chosen && other.follows(chosen) {
			a.sequels = append(a.sequels, other.history)
		}
		switch {
		case other.descendsFrom(chosen):
			a.note("this history may be superseded, because another was restored from it: %s", all.describe(other))
		case other != chosen:
			a.details.Others = append(a.details.Others, all.describe(other))
		}
	}
	if prefix == "" {
		a.chosenAmong = all
	}
	return nil
}

// checkChoice returns an error if the history was chosen automatically, but the requested moment is not within it.
// Another history may have been selling then. before is the index of the first entry to leave out.
func (a *archive) checkChoice(before uint64) error {
	chosen, moment := a.chosenAmong.current(), a.details.Moment
	if chosen == nil || len(a.history.Backups) == 0 {
		return nil
	}
	isEarlier := !moment.IsZero() && (moment.Before(chosen.from) || moment.Before(chosen.lossAccepted))
	if isEarlier || before <= a.history.Backups[0].ID.Index {
		return a.chosenAmong.askForChoice("--before is earlier than the current history")
	}
	return nil
}

// summarize replays h as far as possible. Its faults are reported only if it is chosen.
func (a *archive) summarize(ctx context.Context, h *timeline.History) *candidate {
	c := &candidate{history: h}
	c.from, c.until = h.Period()

	scratch := &archive{history: h, unusable: a.unusable}
	r, err := scratch.rebuild(ctx, scratch.end())
	c.isComplete = err == nil
	if obstacle, found := errors.AsType[*Obstacle](err); found {
		r, err = scratch.rebuild(ctx, obstacle.Before-1)
	}
	if err == nil {
		c.hasState = true
		c.events, c.tickets = r.machine.Counts()
		c.ancestry = r.machine.Ancestry()
		c.lossAccepted = r.machine.Topology().LossAccepted
	}
	return c
}
