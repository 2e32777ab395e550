package archive

import (
	"context"
	"fmt"
	"math"
	"os"

	"dems"
	"dems/cluster"
)

// CityLogSize returns the size in bytes of the current log file of city in logs/. That file has the records from
// feature level 1 until they are moved into the history. Afterwards it has the log that is generated ("rendered") from
// the history.
func (a *Archive) CityLogSize(city dems.City) int64 {
	if !a.logs.Moved() {
		return a.logs.Size(city)
	}

	info, err := os.Stat(a.renderer.Path(city))
	if err != nil {
		return 0
	}
	return info.Size()
}

// CityLog implements cluster.Replica. It serves only level-1 records, even after the level has been raised.
func (a *Archive) CityLog(_ context.Context, city dems.City, first uint64, maxBytes int) (cluster.CityLogPage, error) {
	if err := a.config.Phase.Gone(); err != nil {
		return cluster.CityLogPage{}, err
	}
	if !a.config.State.Cities().Has(city) {
		return cluster.CityLogPage{}, cluster.NewReplicaError(cluster.BadRequest,
			fmt.Errorf("there is no city %q", city))
	}

	if view := a.segments.View(); view.HasBegun() && !keptCities(view.Level1).Has(city) {
		return cluster.CityLogPage{First: first}, nil
	}

	page, err := a.logs.Page(city, first, math.MaxUint64, maxBytes)
	if err != nil {
		return cluster.CityLogPage{}, cluster.NewReplicaError(cluster.NotReady, err)
	}
	return page, nil
}

// Segment implements cluster.SegmentServer.
func (a *Archive) Segment(ctx context.Context, number uint64) ([]byte, error) {
	if err := a.config.Phase.Gone(); err != nil {
		return nil, cluster.NewReplicaError(cluster.NotReady, err)
	}
	return a.segments.Segment(ctx, number)
}

// History returns the current state's description of the history. The caller must not change its slices.
func (a *Archive) History() cluster.History { return a.segments.View().History }

// MissingSegments returns how many sealed segments the node lacks.
func (a *Archive) MissingSegments() int {
	gaps := a.segments.Gaps()
	return len(gaps.Missing) + len(gaps.Lost)
}

// SegmentBytes returns the size of the files of sealed segments.
func (a *Archive) SegmentBytes() int64 { return a.segments.Size() }

// FetchedSegments returns how many segments the node has fetched from its peers.
func (a *Archive) FetchedSegments() uint64 { return a.segments.Repaired() }

// Rendered returns the log index up to which all city logs have been rendered. It is meaningful from level 2 on.
func (a *Archive) Rendered() uint64 { return a.renderer.Rendered() }
