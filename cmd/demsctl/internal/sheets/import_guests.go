package sheets

import (
	"context"
	"errors"

	"dems"
	"dems/internal/importing/importer"
)

// KeyGuests implements importer.Cluster.
func (c importCluster) KeyGuests(ctx context.Context, hashes []uint64) ([]uint64, error) {
	return c.api.KeyGuests(ctx, hashes)
}

// GuestRecord implements importer.Cluster.
func (c importCluster) GuestRecord(ctx context.Context, event dems.EventKey) (*importer.GuestRecord, error) {
	record, err := c.api.GuestRecord(ctx, event)
	if errors.Is(err, dems.NotFound) { // a front end of version 0.12.0 lacks the route
		record, err = &dems.GuestRecord{Inherited: true}, nil
	}
	if err != nil {
		return nil, err
	}
	return importer.GuestRecordOf(record), nil
}

// LinkGuests implements importer.Sender.
func (s importSender) LinkGuests(ctx context.Context, event dems.EventKey, links map[uint64]dems.UserID) error {
	return s.api.LinkGuests(ctx, event, importer.GuestLinksOf(links))
}
