package reads

import (
	"context"

	"dems/cluster"
	"dems/internal/feature"
)

// Guests returns the page that search selects. It fails with UpgradeRequired below feature level 11.
func (r *Reader) Guests(ctx context.Context, search cluster.GuestSearch) (cluster.GuestPage, error) {
	if err := r.level.Require(ctx, cluster.Level(feature.GuestRecords.Level())); err != nil {
		return cluster.GuestPage{}, err
	}

	query := cluster.Query{Kind: cluster.GuestQuery, Guests: &search, Brief: true}
	answer, _, err := r.readUntilAgreed(ctx, query)
	if err != nil {
		return cluster.GuestPage{}, err
	}
	return decodeAnswer(r, &query, answer.Result, cluster.DecodeGuestPage)
}
