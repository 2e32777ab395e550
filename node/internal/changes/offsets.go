package changes

import (
	"context"
	"slices"
	"time"

	"dems/cluster"
	"dems/fsm"
	"dems/internal/feature"
	"dems/internal/peer/ask"
	"dems/internal/peer/replica"
	"dems/internal/wait"
	"dems/node/internal/directory"
	"dems/quorum"
)

const (
	// offsetsCheckInterval is how often a node looks whether it leads and has to ask for offsets.
	offsetsCheckInterval = time.Second
	// offsetsLifetime is how long the leader relies on what the voters have said. Their databases change only with an update.
	offsetsLifetime = time.Hour
	// offsetsRetry takes its place while a zone is not confirmed, or the voters differ and one of them is missing.
	offsetsRetry = time.Minute
)

// Zones is what a Changer needs to keep the offsets of time zones in the state, for closeAtEnd. It orders what a
// majority of the voters' databases confirms, and only if the state has something else. So the leader's own database
// counts no more than any other, and an idle cluster orders nothing.
type Zones struct {
	Database Database
	Peer     func(cluster.NodeID) replica.Server // nil for an unknown node
	Voters   func() quorum.Voters
}

// neededZones returns the sorted zones whose offsets are needed once a change is made, and the offsets that the state has.
func (c *Changer) neededZones(change *cluster.Change) (names []string, stored []cluster.ZoneOffsets) {
	c.State.View(func(machine *fsm.Machine) {
		zones, offsets, areNeeded := machine.Zones()
		if !areNeeded && !change.Settings.ClosesAtEnd() || !feature.Has(machine.Level(), feature.ShowEnds) {
			return
		}

		stored = offsets
		for _, zone := range zones {
			names = append(names, zone.Zone)
		}
		if change.Kind == cluster.PutZone {
			names = append(names, change.Zone)
		}
	})

	slices.Sort(names)
	return slices.Compact(names), stored
}

// prepareOffsets orders the offsets that a change needs. They come first, so the change has its whole effect immediately.
func (c *Changer) prepareOffsets(ctx context.Context, change *cluster.Change) error {
	if change.Kind != cluster.PutZone && !change.Settings.ClosesAtEnd() {
		return nil
	}

	_, err := c.orderOffsets(ctx, change)
	return err
}

// KeepOffsets keeps the offsets up to date while this node leads, until ctx ends.
func (c *Changer) KeepOffsets(ctx context.Context) {
	var (
		term  uint64   // in which it has last asked
		asked []string // for these zones
		due   time.Time
	)
	for wait.For(ctx, offsetsCheckInterval) {
		member := c.Raft.Member()
		if !member.IsLeader() {
			continue
		}

		names, _ := c.neededZones(new(cluster.Change))
		if len(names) == 0 || member.Term() == term && slices.Equal(names, asked) && time.Now().Before(due) {
			continue
		}

		term, asked, due = member.Term(), names, time.Now().Add(offsetsRetry)
		if c.renewOffsets(ctx) {
			due = time.Now().Add(offsetsLifetime)
		}
	}
}

// renewOffsets is orderOffsets outside an operator's change.
func (c *Changer) renewOffsets(ctx context.Context) (isSettled bool) {
	ctx, cancel := context.WithTimeout(ctx, directory.AskTimeout+directory.ContactTimeout)
	defer cancel()

	endTurn, err := c.Turn.await(ctx)
	if err != nil {
		return false
	}
	defer endTurn()

	isSettled, err = c.orderOffsets(ctx, new(cluster.Change))
	return isSettled && err == nil
}

// orderOffsets gives the state the confirmed offsets of the zones that are needed once a change is made. A zone that is
// not confirmed keeps what it has. The caller has the turn. isSettled is false if asking again may give a better result.
func (c *Changer) orderOffsets(ctx context.Context, change *cluster.Change) (isSettled bool, err error) {
	names, stored := c.neededZones(change)
	if len(names) == 0 {
		return true, nil
	}

	voters := c.Zones.Voters()
	reported, isSettled := c.gatherOffsets(ctx, voters, names)

	var next []cluster.ZoneOffsets
	isNew := false
	for i, name := range names {
		confirmed, ok := quorum.ConfirmOffsets(reported[i], len(voters))
		switch at := slices.IndexFunc(stored, func(z cluster.ZoneOffsets) bool { return z.Zone == name }); {
		case ok:
			next = append(next, confirmed)
			isNew = isNew || at < 0 || !stored[at].Equal(confirmed)
		case at >= 0:
			next = append(next, stored[at])
		default:
			c.Logger.Warn("no majority of the voting members knows a time zone, so its sales may close up to 26 hours late: "+
				"update their tz databases", "zone", name)
		}
		isSettled = isSettled && ok
	}

	if isNew {
		err = c.Order(ctx, cluster.Change{Kind: cluster.PutOffsets, Offsets: next})
	}
	return isSettled, err
}

// gatherOffsets returns for each zone the offsets of the voters that know it. allResponded is false if it has had to give up
// on a voter. It does not wait for the rest once a majority agrees on every zone, because they cannot change the result.
func (c *Changer) gatherOffsets(
	ctx context.Context, voters quorum.Voters, names []string,
) (reported [][]cluster.ZoneOffsets, allResponded bool) {
	ctx, cancel := context.WithTimeout(ctx, directory.ContactTimeout)
	defer cancel()

	question := func(ctx context.Context, voter cluster.Incarnation) (offsets []cluster.ZoneOffsets) {
		var atlas replica.Atlas = c.Zones.Database
		if voter.Node != c.Flags.Self {
			atlas = c.Zones.Peer(voter.Node)
		}
		if atlas != nil {
			offsets, _ = atlas.Offsets(ctx, names) // none after an error
		}
		return offsets
	}
	lacksMajority := func(zones []cluster.ZoneOffsets) bool {
		return !slices.ContainsFunc(zones, func(z cluster.ZoneOffsets) bool {
			return len(zones)-len(slices.DeleteFunc(slices.Clone(zones), z.Equal)) >= quorum.Majority(len(voters))
		})
	}

	reported, allResponded = make([][]cluster.ZoneOffsets, len(names)), true
	for _, offsets := range ask.All(ctx, voters, question) {
		if len(offsets) != len(names) {
			allResponded = false
			continue
		}

		for i, zone := range offsets {
			if zone.Zone == names[i] && len(zone.Periods) > 0 {
				reported[i] = append(reported[i], zone)
			}
		}
		if !slices.ContainsFunc(reported, lacksMajority) {
			return reported, true
		}
	}
	return reported, allResponded
}
