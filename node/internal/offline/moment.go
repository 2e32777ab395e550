package offline

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"dems"
	"dems/fsm"
	"dems/internal/stored/pointintime"
	"dems/node/storage"

	"github.com/hashicorp/raft"
)

// commonZone returns the time zone that all cities of machine have.
func commonZone(machine *fsm.Machine) (*time.Location, error) {
	const advice = "add an offset to the time of --before, as in '2027-03-05 14:05 +01:00' or '2027-03-05 13:05 UTC'"

	zones, _, _ := machine.Zones()
	differs := func(other dems.CityZone) bool { return other.Zone != zones[0].Zone }
	if len(zones) < len(machine.Cities()) || slices.ContainsFunc(zones, differs) {
		return nil, fmt.Errorf("%w: %s", pointintime.ErrNoZone, advice)
	}

	zone, err := time.LoadLocation(zones[0].Zone)
	if err != nil {
		return nil, fmt.Errorf("%w that this machine knows (%v): %s", pointintime.ErrNoZone, err, advice)
	}
	return zone, nil
}

// cutInDirectory returns the index of the first entry in the data directory dir that cut leaves out, or 0. It also
// returns the moment of cut, if it has one.
func cutInDirectory(ctx context.Context, dir string, cut pointintime.Cut) (before uint64, moment time.Time, err error) {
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
	moment = cut.Time(zone)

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
	// Go back to the oldest snapshot that the log continues.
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

	err = folder.ReadEntries(ctx, func(entry *raft.Log) error {
		if entry.AppendedAt.Before(moment) {
			hasEarlier = hasEarlier || entry.AppendedAt.UnixMilli() > 0 // a cluster's first entries have no time
			return nil
		}
		index = entry.Index
		return errEnough
	})
	return index, hasEarlier, ignoreEnough(err)
}
