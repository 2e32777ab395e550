package changes

import (
	"context"
	"slices"
	"time"

	"dems"
	"dems/cluster"
	"dems/fsm"
	"dems/internal/feature"
	"dems/internal/peer/ask"
	"dems/internal/wait"
	"dems/node/internal/directory"
	"dems/quorum"
)

const (
	// offsetsCheckInterval is how often a node checks whether it is the leader and has to ask the voters for offsets.
	offsetsCheckInterval = time.Second
	// offsetsLifetime is how long the leader relies on the voters' responses. Their tz databases change only with a
	// software update.
	offsetsLifetime = time.Hour
	// offsetsRetry replaces offsetsLifetime if a zone is unconfirmed, or if the voters disagree and one has not
	// responded.
	offsetsRetry = time.Minute
)

// Zones is what a Changer needs to keep the UTC offsets of the cities' time zones in the state.
//
// The setting closeAtEnd closes an event's sales when the event ends, in local time, and a postponement moves the end
// of sales by local time. The state machine cannot use the node's tz database for that, because databases differ between
// nodes. The leader therefore puts the offsets into the log.
//
// It uses what a majority of the voters' databases confirms, so its own counts no more than any other. It appends
// an entry only if the offsets differ from those in the state, so an idle cluster's log does not grow.
type Zones struct {
	Database Database
	Peer     func(cluster.NodeID) cluster.Replica // nil for an unknown node
	Voters   func() quorum.Voters
}

// usesOffsets reports whether change turns on a rule that depends on the offsets.
func usesOffsets(change *cluster.Change) bool {
	return change.Settings.ClosesAtEnd() || change.Kind == cluster.Raise && feature.Has(change.Level, feature.MovingCloses)
}

// zoneOf returns the time zone that change may give to a city, or "".
func zoneOf(change *cluster.Change) string {
	if change.Kind == cluster.PutCity && dems.DefaultCities().Has(change.City.City) {
		return dems.DefaultZone
	}
	return change.Zone
}

// neededZones returns the sorted names of the zones whose offsets the state will need after change, and the offsets
// that it has now. change may be the zero Change. No zones are needed while no rule uses them, or while the cluster has
// no ID, because it would reject the entry.
func (c *Changer) neededZones(change *cluster.Change) (names []string, stored []cluster.ZoneOffsets) {
	c.State.View(func(machine *fsm.Machine) {
		zones, offsets, areNeeded := machine.Zones()
		if !areNeeded && !usesOffsets(change) || !machine.Topology().HasID() {
			return
		}

		stored = offsets
		for _, zone := range zones {
			names = append(names, zone.Zone)
		}
		if zone := zoneOf(change); zone != "" {
			names = append(names, zone)
		}
	})

	slices.Sort(names)
	return slices.Compact(names), stored
}

// prepareOffsets appends the offsets that change needs to the log. They precede change, so that it takes full effect
// immediately.
func (c *Changer) prepareOffsets(ctx context.Context, change *cluster.Change) error {
	if zoneOf(change) == "" && !usesOffsets(change) {
		return nil
	}

	_, err := c.orderOffsets(ctx, change)
	return err
}

// SupplyOffsets appends the offsets that level needs. The caller does not hold the Turn. A failure is left to KeepOffsets,
// so that it never prevents a raise.
func (c *Changer) SupplyOffsets(ctx context.Context, level cluster.Level) {
	if raise := (&cluster.Change{Kind: cluster.Raise, Level: level}); usesOffsets(raise) {
		c.renewOffsets(ctx, raise)
	}
}

// KeepOffsets keeps the offsets up to date while this node leads, until ctx ends.
func (c *Changer) KeepOffsets(ctx context.Context) {
	var (
		term  uint64    // the Raft term in which this node last asked the voters
		asked []string  // the zones that it asked for
		due   time.Time // when to ask again, even if neither has changed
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

		term = member.Term()
		asked = names
		due = time.Now().Add(offsetsRetry)
		if c.renewOffsets(ctx, new(cluster.Change)) {
			due = time.Now().Add(offsetsLifetime)
		}
	}
}

// renewOffsets locks c.Turn, which excludes other changes of the cluster, and calls orderOffsets. isSettled is false if
// the caller should try again soon.
func (c *Changer) renewOffsets(ctx context.Context, change *cluster.Change) (isSettled bool) {
	ctx, cancel := context.WithTimeout(ctx, directory.AskTimeout+directory.ContactTimeout)
	defer cancel()

	endTurn, err := c.Turn.await(ctx)
	if err != nil {
		return false
	}
	defer endTurn()

	isSettled, err = c.orderOffsets(ctx, change)
	return isSettled && err == nil
}

// orderOffsets asks the voters for the offsets of the zones that are needed after change, and appends them to the log
// if they differ from those in the state. A zone that no majority confirms keeps its stored offsets. isSettled is false
// if asking again may give a better result. The caller holds the Turn.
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
			c.Logger.Warn("no majority of the voting members has confirmed a time zone, so its sales may close at the wrong time; "+
				"if this repeats, update their tz databases", "zone", name)
		}
		isSettled = isSettled && ok
	}

	if isNew {
		err = c.Order(ctx, cluster.Change{Kind: cluster.PutOffsets, Offsets: next})
	}
	return isSettled, err
}

// gatherOffsets asks voters for the offsets of the zones in names. reported[i] has one element for each voter that
// knows names[i]. As soon as a majority agrees on every zone, it returns with allResponded set, because the other
// voters cannot change the result. Otherwise, allResponded is false if a voter has failed to respond.
func (c *Changer) gatherOffsets(
	ctx context.Context, voters quorum.Voters, names []string,
) (reported [][]cluster.ZoneOffsets, allResponded bool) {
	ctx, cancel := context.WithTimeout(ctx, directory.ContactTimeout)
	defer cancel()

	question := func(ctx context.Context, voter cluster.Incarnation) (offsets []cluster.ZoneOffsets) {
		var atlas cluster.Atlas = c.Zones.Database
		if voter.Node != c.Flags.Self {
			atlas = c.Zones.Peer(voter.Node)
		}
		if atlas != nil {
			offsets, _ = atlas.Offsets(ctx, names) // none after an error
		}
		return offsets
	}
	// lacksMajority reports whether no majority of the voters has reported identical offsets for one zone.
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
