package transport

import (
	"context"
	"errors"

	"dems"

	"dems/cluster"
)

var historyRPC = unary("history", cluster.HistoryRequestFields, cluster.HistoryReplyFields, Handler.HistorySince)

// HistorySince implements cluster.FeedSource.
func (r *Replica) HistorySince(ctx context.Context, request cluster.HistoryRequest) (cluster.HistoryReply, error) {
	return historyRPC.ask(ctx, r, request)
}

var exportRPC = streaming("export", cluster.ExportRequestFields, cluster.ExportProgressFields, Handler.Export)

// Export implements cluster.FeedSource. It has no timeout of its own.
func (r *Replica) Export(
	ctx context.Context, request cluster.ExportRequest, send func(cluster.ExportProgress) error,
) error {
	if err := exportRPC.call(ctx, r, request, send); err != nil {
		return err
	}
	// The node should keep the export until ctx ends, so even a normal end of the stream is an error.
	return cluster.NewReplicaError(cluster.UnknownOutcome, errors.New("the node has dropped the export"))
}

// exportPartID identifies a part of an export. ticket is the random ID of the export, and is unrelated to event
// tickets; see cluster.FeedSource.ExportPart.
type exportPartID struct{ ticket, number uint64 }

func exportPartIDFields(c *cluster.Codec, id *exportPartID) { c.Uints(&id.ticket, &id.number) }

// maxExportPartBytes is the maximum size of a part of an export. A part can exceed cluster.ExportPartBytes by one line,
// and that line may contain a whole seating plan as JSON.
const maxExportPartBytes = cluster.ExportPartBytes + 2*dems.MaxPlanBytes

func exportLinesFields(c *cluster.Codec, lines *[]byte) { c.Bytes(lines, maxExportPartBytes) }

var exportPartRPC = unary("export part", exportPartIDFields, exportLinesFields,
	func(handler Handler, ctx context.Context, id exportPartID) ([]byte, error) {
		return handler.ExportPart(ctx, id.ticket, id.number)
	})

// ExportPart implements cluster.FeedSource.
func (r *Replica) ExportPart(ctx context.Context, ticket, number uint64) ([]byte, error) {
	return exportPartRPC.ask(ctx, r, exportPartID{ticket, number})
}
