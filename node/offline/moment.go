package offline

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"dems"
	"dems/fsm"
	"dems/internal/program/zone"
	"dems/node/storage"

	"github.com/hashicorp/raft"
)

// commonZone returns the time zone that all cities of machine have.
func commonZone(machine *fsm.Machine) (*time.Location, error) {
	const advice = "add an offset to the time of --before, as in '2027-03-05 14:05 +01:00' or '2027-03-05 13:05 UTC'"

	zones, _, _ := machine.Zones()
	differs := func(other dems.CityZone) bool { return other.Zone != zones[0].Zone }
	if len(zones) < len(machine.Cities()) || slices.ContainsFunc(zones, differs) {
		return nil, fmt.Errorf("%w: %s", ErrNoZone, advice)
	}

	location, err := zone.Load(zones[0].Zone)
	if err != nil {
		return nil, fmt.Errorf("%w that this machine knows (%v): %s", ErrNoZone, err, advice)
	}
	return location, nil
}

// momentIn returns the moment of cut in zone. It fails for a time that occurs twice there, at the end of summer time.
func momentIn(zone *time.Location, cut Cut) (time.Time, error) {
	moment := cut.Time(zone)
	for _, days := range []int{-1, 1} {
		other := cut.Time(time.FixedZone(moment.AddDate(0, 0, days).Zone())).In(zone)
		if !other.Equal(moment) && other.Format(time.DateTime) == moment.Format(time.DateTime) {
			return moment, fmt.Errorf("%w, because it occurs twice in %s: pass --before %s or --before %s",
				ErrAmbiguous, zone, moment.Format(time.RFC3339), other.Format(time.RFC3339))
		}
	}
	return moment, nil
}

// clockTolerance is how far an entry's time may be in the future before its clock counts as wrong.
const clockTolerance = 5 * time.Minute

// crossings finds where the times of a log's entries reach moment. After a wrong clock, that happens more than once.
type crossings struct {
	moment      time.Time
	found       []crossing
	previous    time.Time // of the last entry; zero before the first
	last        uint64    // the index of the last entry
	lastEarlier uint64    // the index of the last entry before moment, or 0
}

// crossing is an entry that is not before the moment, although the previous one is.
type crossing struct {
	index        uint64
	previous, at time.Time
}

// add takes the next entry.
func (c *crossings) add(index uint64, at time.Time) {
	switch {
	case at.UnixMilli() <= 0: // a cluster's first entries have no time
		return
	case at.Before(c.moment):
		c.lastEarlier = index
	case c.previous.Before(c.moment):
		c.found = append(c.found, crossing{index: index, previous: c.previous, at: at})
	}
	c.previous = at
	c.last = index
}

// only returns the index of the one crossing, or 0 if there is none. If there are several, the error lists them.
func (c *crossings) only() (index uint64, err error) {
	if len(c.found) == 0 {
		return 0, nil
	}
	all := c.found
	hasFallenBack := c.previous.Before(c.moment)
	wasAhead := time.Until(all[len(all)-1].at) > clockTolerance
	if hasFallenBack || wasAhead { // either way, the moment may also lie after the whole log
		all = append(all, crossing{index: c.last + 1, previous: c.previous})
	}
	if len(all) == 1 {
		return all[0].index, nil
	}

	format := func(at time.Time) string {
		if at.IsZero() {
			return "none"
		}
		return at.In(c.moment.Location()).Format(time.RFC3339)
	}
	var list strings.Builder
	for _, each := range all {
		fmt.Fprintf(&list, "\n  --before %d  last entry kept: %s; first left out: %s", each.index, format(each.previous), format(each.at))
	}
	return 0, fmt.Errorf("%w, because a clock was wrong, and %s matches several points in the log:%s\n"+
		"Next: run the command again with one of these flags", ErrAmbiguous, format(c.moment), &list)
}

// cutInDirectory returns the index of the first entry in the data directory dir that cut leaves out, or 0. It also
// returns the moment of cut, if it has one.
func cutInDirectory(ctx context.Context, dir string, cut Cut) (before uint64, moment time.Time, err error) {
	if cut.Time == nil {
		return cut.Index, moment, nil
	}
	if storage.IsLegacy(dir) {
		return 0, moment, legacyCutError(dir)
	}

	folder, err := storage.OpenStopped(ctx, dir)
	if err != nil {
		return 0, moment, err
	}
	defer folder.Close() // only read

	zone := time.UTC
	if cut.NeedsZone() {
		machine, err := latestState(ctx, dir, folder, math.MaxUint64)
		if err == nil {
			zone, err = commonZone(machine)
		}
		if err != nil {
			return 0, moment, err
		}
	}
	if moment, err = momentIn(zone, cut); err != nil {
		return 0, moment, err
	}

	before, hasEarlier, err := firstEntryAt(ctx, folder, moment)
	if err != nil || hasEarlier {
		return before, moment, err
	}

	// No entry shows that the snapshot before the log is old enough.
	machine, err := latestState(ctx, dir, folder, cmp.Or(before, math.MaxUint64))
	switch {
	case err != nil:
	case machine.Clock() == 0:
		err = fmt.Errorf("data directory %s %w from before %s", dir, storage.ErrNoData, moment.Format(time.RFC3339))
	case !clockOf(machine).Before(moment):
		err = fmt.Errorf("data directory %s %w from before %s any more: recover from backups and the log archive instead",
			dir, storage.ErrNoData, clockOf(machine).In(moment.Location()).Format(time.RFC3339))
	}
	return before, moment, err
}

// latestState returns the latest state before the entry at index before that can be recreated.
func latestState(ctx context.Context, dir string, folder *storage.Stopped, before uint64) (*fsm.Machine, error) {
	r, err := rebuildDespiteDamage(ctx, dir, folder, before)
	if obstacle, found := errors.AsType[*Obstacle](err); found && obstacle.Before != 0 {
		r, err = rebuildDespiteDamage(ctx, dir, folder, obstacle.Before)
	}
	if err != nil {
		return nil, err
	}
	r.close()
	return r.machine, nil
}

// firstEntryAt returns the index of the first entry in folder that was appended at or after moment, or 0. hasEarlier
// reports whether there is an entry before that one.
func firstEntryAt(ctx context.Context, folder *storage.Stopped, moment time.Time) (index uint64, hasEarlier bool, err error) {
	beginAtOldest(folder)
	search := crossings{moment: moment}
	err = folder.ReadEntries(ctx, func(entry *raft.Log) error {
		search.add(entry.Index, entry.AppendedAt)
		return nil
	})
	if err != nil && len(search.found) == 0 { // damage after the moment doesn't matter
		return 0, false, err
	}
	index, err = search.only()
	return index, search.lastEarlier != 0, err
}

// beginAtOldest makes folder read from the oldest snapshot that its log continues.
func beginAtOldest(folder *storage.Stopped) {
	limit := uint64(math.MaxUint64)
	for begin, _ := folder.BeginBefore(limit); ; {
		older, exists := folder.BeginBefore(begin)
		if !exists || !folder.Continues() {
			break
		}
		limit = begin
		begin = older
	}
	folder.BeginBefore(limit)
}
