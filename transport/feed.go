package transport

import (
	"context"
	"errors"

	"dems/cluster"
)

var _ cluster.FeedSource = (*Replica)(nil)

// feedSourceOf returns a handler as a source of the feed, or the error of one that is none.
func feedSourceOf(handler cluster.Replica) (cluster.FeedSource, error) {
	source, ok := handler.(cluster.FeedSource)
	if !ok {
		return nil, badRequest("this node gives no changes")
	}
	return source, nil
}

var historyRPC = unary("history", cluster.HistoryRequestFields, cluster.HistoryReplyFields,
	func(handler cluster.Replica, ctx context.Context, request cluster.HistoryRequest) (cluster.HistoryReply, error) {
		source, err := feedSourceOf(handler)
		if err != nil {
			return cluster.HistoryReply{}, err
		}
		return source.HistorySince(ctx, request)
	})

// HistorySince implements cluster.FeedSource.
func (r *Replica) HistorySince(ctx context.Context, request cluster.HistoryRequest) (cluster.HistoryReply, error) {
	return historyRPC.ask(ctx, r, request)
}

var exportRPC = streaming("export", cluster.ExportRequestFields, cluster.ExportProgressFields,
	func(
		handler cluster.Replica, ctx context.Context, request cluster.ExportRequest,
		send func(cluster.ExportProgress) error,
	) error {
		source, err := feedSourceOf(handler)
		if err != nil {
			return err
		}
		return source.Export(ctx, request, send)
	})

// Export implements cluster.FeedSource. It has no timeout of its own.
func (r *Replica) Export(
	ctx context.Context, request cluster.ExportRequest, send func(cluster.ExportProgress) error,
) error {
	if err := exportRPC.call(ctx, r, request, send); err != nil {
		return err
	}
	return cluster.NewReplicaError(cluster.UnknownOutcome, errors.New("the node has dropped the export"))
}

// exportPartID names a part of an export.
type exportPartID struct{ ticket, number uint64 }

func exportPartIDFields(c *cluster.Codec, id *exportPartID) { c.Uints(&id.ticket, &id.number) }

func exportLinesFields(c *cluster.Codec, lines *[]byte) { c.Bytes(lines, 2*cluster.ExportPartBytes) }

var exportPartRPC = unary("export part", exportPartIDFields, exportLinesFields,
	func(handler cluster.Replica, ctx context.Context, id exportPartID) ([]byte, error) {
		source, err := feedSourceOf(handler)
		if err != nil {
			return nil, err
		}
		return source.ExportPart(ctx, id.ticket, id.number)
	})

// ExportPart implements cluster.FeedSource.
func (r *Replica) ExportPart(ctx context.Context, ticket, number uint64) ([]byte, error) {
	return exportPartRPC.ask(ctx, r, exportPartID{ticket, number})
}
