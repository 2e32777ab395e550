package cluster

import (
	"cmp"
	"context"
	"slices"

	"dems"
)

const (
	// MaxReplySegments is how many sealed segments one HistoryReply describes: about 500 KB.
	MaxReplySegments = 4096
	// ExportPartBytes is the size with which a part of an export ends, after a whole line.
	ExportPartBytes = 256 << 10
)

// FeedSource is a Replica that gives front ends what they need for the feed of changes, from level 2 on.
type FeedSource interface {
	// HistorySince returns what follows the part of the history that the caller knows.
	HistorySince(ctx context.Context, request HistoryRequest) (HistoryReply, error)
	// Export takes a picture of the events and describes its export: it calls send with each part, and then
	// with the end. It keeps the picture until ctx ends, and returns only then, or if it fails.
	Export(ctx context.Context, request ExportRequest, send func(ExportProgress) error) error
	// ExportPart returns the lines of a part, counted from 0, of an export that is kept. Asking in order
	// is cheapest.
	ExportPart(ctx context.Context, ticket, number uint64) ([]byte, error)
}

// Witness says who gives an answer. A front end counts only the answers of voters.
type Witness struct {
	Node        NodeID
	Incarnation uint64
	Topology    uint64 // index of the topology under which it answers
}

// HistoryMark is a byte of the history.
type HistoryMark struct {
	Segment uint64 // its number; 0 is before all
	Offset  uint64
}

// Compare orders marks as the history grows.
func (m HistoryMark) Compare(other HistoryMark) int {
	return cmp.Or(cmp.Compare(m.Segment, other.Segment), cmp.Compare(m.Offset, other.Offset))
}

// HistoryRequest asks what follows a mark.
type HistoryRequest struct {
	MinIndex uint64      // the node waits until it has applied this index
	Known    HistoryMark // the caller has everything before it
}

// HistoryOrigin says where the history that is kept begins. Only a trim or a loss changes it.
type HistoryOrigin struct {
	Segment uint64        // number of the first one
	Floor   dems.Position // as in History
	Level1  []Level1Log   // as in History
	Logs    []CityRecords // the numbers of the first records, of the cities in which that is not 0
}

// Equal reports whether two origins are the same.
func (o *HistoryOrigin) Equal(other *HistoryOrigin) bool {
	return o.Segment == other.Segment && o.Floor == other.Floor && slices.Equal(o.Level1, other.Level1) &&
		slices.Equal(o.Logs, other.Logs)
}

// HistoryNews is the history after a mark.
type HistoryNews struct {
	Origin HistoryOrigin
	Sealed []Segment // from that of the mark on, or from that of the origin if it is later
	Tail   []byte    // of the segment after Sealed: what follows the mark, or all if the mark is in an earlier one
}

// End returns the mark up to which a caller knows the history with the news.
func (n *HistoryNews) End(known HistoryMark) HistoryMark {
	end := HistoryMark{Segment: max(known.Segment, n.Origin.Segment) + uint64(len(n.Sealed))}
	if end.Segment == known.Segment {
		end.Offset = known.Offset
	}

	end.Offset += uint64(len(n.Tail))
	return end
}

// HistoryReply is one node's answer to a HistoryRequest.
type HistoryReply struct {
	Witness
	HistoryNews
	Applied uint64      // the index at which it holds
	End     HistoryMark // of the node's history; the news end earlier if there are too many segments
}

// Since returns the history after a mark, in a reply that lacks Witness and Applied. It shares
// memory with the history.
func (h *History) Since(known HistoryMark) HistoryReply {
	reply := HistoryReply{End: HistoryMark{Segment: h.Open.Number, Offset: uint64(len(h.Tail))}}
	reply.Origin = h.origin()
	if reply.End.Compare(known) <= 0 {
		return reply
	}

	reply.Sealed = h.Sealed[max(known.Segment, h.FirstKept())-h.FirstKept():]
	switch {
	case len(reply.Sealed) > MaxReplySegments:
		reply.Sealed = reply.Sealed[:MaxReplySegments]
	case known.Segment == h.Open.Number:
		reply.Tail = h.Tail[known.Offset:]
	default:
		reply.Tail = h.Tail
	}
	return reply
}

func (h *History) origin() HistoryOrigin {
	first := &h.Open
	if len(h.Sealed) > 0 {
		first = &h.Sealed[0]
	}

	origin := HistoryOrigin{Segment: first.Number, Floor: h.Floor, Level1: h.Level1}
	for _, log := range first.Cities {
		if log.First > 0 {
			origin.Logs = append(origin.Logs, CityRecords{City: log.City, First: log.First})
		}
	}
	return origin
}

// ExportRequest asks a node to prepare an export. Nodes that are asked at the same moment have to export the
// same state, so they wait for an index that they have not reached. If no entries come, they export what
// they have.
type ExportRequest struct {
	Ticket   uint64    // names the export; the caller chooses it at random
	City     dems.City // zero: all
	MinIndex uint64    // the node waits until it has applied this index
	Index    uint64    // a node that is beyond it answers NotReady
}

// ExportPart describes some whole lines of an export.
type ExportPart struct {
	Bytes  uint64
	Digest Digest
}

// ExportProgress is the next part of an export or, if it is Done, its position.
type ExportProgress struct {
	Part     ExportPart
	Done     bool
	Witness  Witness
	Position dems.Position
}

// ExportSummary describes a whole export. Correct nodes with equal positions have equal parts.
type ExportSummary struct {
	Position dems.Position
	Parts    []ExportPart
}

// Change returns the fact as the feed has it. It reports false for a refusal, which is no change.
func (f *Fact) Change() (dems.Change, bool) {
	result := &f.Result
	if result.Code != dems.OK {
		return dems.Change{}, false
	}

	change := dems.Change{
		ID: f.ID, Command: f.Command, Timed: f.Timed, Outcome: result.Outcome,
		Affected: result.Affected, Effects: f.Effects, Before: f.Before, Holders: f.Holders,
		Orders: f.Orders, Dropped: f.Dropped, Archived: result.Archived, Regrouped: f.Regrouped,
	}
	change.Party, change.Code = f.party(), dems.TicketCode{}

	switch op := f.Command.Op; {
	case f.Timed == dems.ExpireHold:
		change.Outcome = dems.Released
	case f.Timed == dems.CloseSales:
		change.Outcome = dems.Left
	case f.Command.Plan != nil:
	case f.Command.All:
		change.Inside = result.Count
	case op == dems.AddType: // the request may have the plural, and no label
		change.Event, change.Label = dems.EventKey{Type: result.Type, TypeName: result.TypeName}, result.Label
	case f.Captioned:
		change.Title, change.Date = result.Event.Body().Title, result.Event.Place().Date
	case result.Outcome == dems.Created || result.Outcome == dems.Updated:
		change.Capacity, change.Revision = result.Event.Capacity, result.Event.Revision
		change.Patch, change.CapacityFollows = f.patch(), result.Event.CapacityFollows
	case op == dems.CancelEvent:
		change.Event = result.Booking
	case op == dems.HoldSeat && len(result.Holds) > 0:
		change.Expires = result.Holds[0].Expires
	case op == dems.JoinWaitlist && len(result.Waits) > 0:
		change.Position = result.Waits[0].Position
	case len(result.Tickets) > 0:
		ticket := &result.Tickets[0]
		change.Event, change.Customer, change.CheckedIn = ticket.Event, ticket.Customer, ticket.CheckedIn
		change.Again, change.FormerPlaces, change.TicketType = result.Again, result.FormerPlaces, ticket.TicketType
		if len(result.Tickets) > 1 {
			other := result.Tickets[1]
			other.Event, other.Category = dems.EventKey{}, "" // the change has them
			if member, named := change.Member(op.Describe().OtherTicket).(**dems.Ticket); named {
				*member = &other
			}
		}
	}
	return change, true
}

// patch returns that of a successful addEvent, with what a plan has done to the categories and the blocked places.
func (f *Fact) patch() *dems.Patch {
	asked, after := f.Command.Patch, f.Result.Event.Body().Details
	mergesCategories := asked.Changes(dems.ParamCategories) && after.Plan != ""
	if !asked.Changes(dems.ParamPlan) && !mergesCategories {
		return asked
	}

	values, changed := asked.Details, []dems.Parameter{dems.ParamCategories}
	values.Categories = after.Categories
	if after.Plan == "" {
		changed = append(changed, dems.ParamBlocked)
	}
	for p := range dems.AddEvent.Parameters().All() {
		if asked.Changes(p) {
			changed = append(changed, p)
		}
	}
	return dems.NewPatch(values, changed...)
}

// party returns the seats that a successful fact concerns. Its request may have left them to a default or a hold.
func (f *Fact) party() dems.Party {
	switch result := &f.Result; {
	case f.Timed == dems.ExpireHold && len(f.Orders) > 0:
		return dems.Party{OrderID: f.Orders[0].ID}
	case f.Timed == dems.ExpireHold && len(f.Effects) > 0:
		return f.Effects[0].Party
	case len(result.Tickets) > 0:
		ticket := &result.Tickets[0]
		return dems.Party{
			Seats: 1, Category: ticket.Category, OrderID: ticket.OrderID, Ticket: ticket.Number,
			Places: dems.PlaceList(ticket.Place), Split: ticket.Split,
		}
	case len(result.Holds) > 0:
		return result.Holds[0].Party
	case len(result.Waits) > 0:
		return result.Waits[0].Party
	}
	return cmp.Or(f.Result.Party, f.Command.Party)
}

// HistoryRequestFields are those of a request for the history.
func HistoryRequestFields(c *Codec, r *HistoryRequest) {
	c.Uints(&r.MinIndex, &r.Known.Segment, &r.Known.Offset)
}

// HistoryReplyFields are those of the reply.
func HistoryReplyFields(c *Codec, r *HistoryReply) {
	witnessFields(c, &r.Witness)
	c.Uints(&r.Applied, &r.End.Segment, &r.End.Offset)

	c.Uint(&r.Origin.Segment)
	PositionFields(c, &r.Origin.Floor)
	List(c, &r.Origin.Level1, dems.MaxCities, len(Digest{}), level1LogFields)
	List(c, &r.Origin.Logs, dems.MaxCities, len(dems.City{}), cityRecordsFields)

	List(c, &r.Sealed, MaxReplySegments, len(Digest{}), SegmentFields)
	c.Bytes(&r.Tail, MaxSegmentBytes)
}

func witnessFields(c *Codec, w *Witness) {
	c.From(&w.Node)
	c.Uints(&w.Incarnation, &w.Topology)
}

// ExportRequestFields are those of a request for an export.
func ExportRequestFields(c *Codec, r *ExportRequest) {
	c.Uints(&r.Ticket, &r.MinIndex, &r.Index)
	c.Fixed(r.City[:])
}

// ExportProgressFields are those of a message about an export.
func ExportProgressFields(c *Codec, p *ExportProgress) {
	c.Flag(&p.Done)
	if !p.Done {
		c.Uint(&p.Part.Bytes)
		c.Fixed(p.Part.Digest[:])
		return
	}

	witnessFields(c, &p.Witness)
	PositionFields(c, &p.Position)
}
