package transport

import (
	"context"

	"dems"
	"dems/cluster"
)

var offsetsRPC = unary("offsets", zoneNamesFields, cluster.OffsetsFields, Handler.Offsets)

// Offsets returns the UTC offsets of each of zones, according to the node's tz database.
func (r *Replica) Offsets(ctx context.Context, zones []string) ([]cluster.ZoneOffsets, error) {
	return offsetsRPC.ask(ctx, r, zones)
}

func zoneNamesFields(c *cluster.Codec, zones *[]string) {
	cluster.List(c, zones, cluster.MaxZones, 1, func(c *cluster.Codec, zone *string) { cluster.Text(c, zone, dems.MaxZoneBytes) })
}
