package feed

import (
	"context"
	"slices"
	"strings"

	"dems"
	"dems/cluster"
	"dems/internal/stored/bookmark"
)

// checkCluster returns HistoryGone if a check was made by another cluster.
func checkCluster(clusterID string, at dems.Position, check string) error {
	if check == "" || strings.HasPrefix(check, bookmark.OfCluster(clusterID)) {
		return nil
	}
	return dems.Errorf(dems.HistoryGone, "The position %s belongs to a different cluster than this one (%s). Check the address. "+
		"If the cluster was restored from a backup, start again from GET /v1/export.", at, clusterID)
}

// verify returns HistoryGone if a consumer's check is not that of its position in a history. Otherwise it
// returns the check with which the consumer goes on from there; one that has none gets one.
func (f *Follower) verify(
	ctx context.Context, history *knownHistory, clusterID string, at dems.Position, check string,
) (string, error) {
	if err := history.checkKept(at); err != nil {
		return "", err
	}

	switch {
	case check == bookmark.OfCluster(clusterID):
		return check, nil
	case at == history.floor() && check != "": // the change to compare it with is trimmed
		return check, nil
	case at == history.floor():
		return bookmark.OfFloor(clusterID, at), nil
	}

	changes := history.changes
	if segment := history.segmentOf(at); segment != nil {
		cached, err := f.segments.get(ctx, segment, visited)
		switch {
		case err == nil:
			defer f.segments.release(cached)
			changes = cached.changes
		case at != segment.LastChange:
			return "", f.whyMissing(ctx, at, err)
		case check == "": // a lost segment must not hold up consumers that need nothing of it
			return bookmark.OfCluster(clusterID), nil
		default:
			return check, nil
		}
	}

	actual := bookmark.OfCluster(clusterID)
	compare := func(c dems.Change, at dems.Position) int { return c.ID.Compare(at) }
	if i, found := slices.BinarySearchFunc(changes, at, compare); found {
		actual = bookmark.OfChange(clusterID, at, changes[i].Time)
	}
	if check != "" && check != actual {
		return "", errRolledBack(at)
	}
	return actual, nil
}

func errRolledBack(at dems.Position) error {
	return dems.Errorf(dems.HistoryGone, "The history up to %s differs from the one that you have read, because the nodes were "+
		"rolled back and are reusing positions. Start again from GET /v1/export.", at)
}

// segmentOf returns the sealed segment that would have the change at a position, or nil if the open one would.
func (h *knownHistory) segmentOf(at dems.Position) *cluster.Segment {
	compare := func(s cluster.Segment, at dems.Position) int { return s.LastChange.Compare(at) }
	if i, _ := slices.BinarySearchFunc(h.sealed, at, compare); i < len(h.sealed) {
		return &h.sealed[i]
	}
	return nil
}
