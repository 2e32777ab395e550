package cluster

import (
	"cmp"
	"context"
	"slices"
	"time"

	"dems"
)

const (
	// MaxReplySegments is the maximum number of sealed segments that one HistoryReply describes. That many descriptions
	// take about 500 KB.
	MaxReplySegments = 4096
	// ExportPartBytes is the target size of one part of an export. A part ends after the line with which it reaches
	// this size.
	ExportPartBytes = 256 << 10
)

// FeedSource is the part of a Replica that supplies front ends with the data for the change feed and for exports.
type FeedSource interface {
	// HistorySince returns the history after request.Known.
	HistorySince(ctx context.Context, request HistoryRequest) (HistoryReply, error)
	// Export takes a read-only view of the state, and describes the export of that view: it calls send with the size
	// and digest of each part, and finally with Done set. It then keeps the view, so that the caller can fetch the
	// parts with ExportPart. It returns only when ctx ends or it fails.
	Export(ctx context.Context, request ExportRequest, send func(ExportProgress) error) error
	// ExportPart returns the lines of one part of an export whose Export call is still running. ticket is the
	// ExportRequest.Ticket of that call, and number counts the parts from 0. It is cheapest to fetch them in order.
	ExportPart(ctx context.Context, ticket, number uint64) ([]byte, error)
}

// Witness identifies the node that sent a reply. A front end needs it because it counts only the replies of voters.
type Witness struct {
	Node        NodeID
	Incarnation uint64
	Topology    uint64 // index of the node's topology when it replied
}

// HistoryMark is a position in the encoded history: a byte offset within a segment.
type HistoryMark struct {
	Segment uint64 // the segment's number; 0 is before the first segment
	Offset  uint64
}

// Compare returns -1 if m is earlier in the history than other, 0 if they are equal, and +1 if m is later.
func (m HistoryMark) Compare(other HistoryMark) int {
	return cmp.Or(cmp.Compare(m.Segment, other.Segment), cmp.Compare(m.Offset, other.Offset))
}

// HistoryRequest asks a node for the part of the history that the caller does not have yet.
type HistoryRequest struct {
	MinIndex uint64      // the node waits until it has applied this index
	Known    HistoryMark // the caller has all history before this mark
}

// HistoryOrigin describes where the retained history begins. Apart from CheckedFrom, which is set once, it changes only
// when history is trimmed or declared lost.
type HistoryOrigin struct {
	Segment uint64        // number of the first retained segment
	Floor   dems.Position // the change feed is unavailable up to here; see History.Floor
	Level1  []Level1Log   // the city logs from feature level 1; see History.Level1
	Logs    []CityRecords // for each city, the number of its first city log record in that segment; omitted if 0

	CheckedFrom uint64 // see History.CheckedFrom
}

// Equal reports whether two origins are the same.
func (o *HistoryOrigin) Equal(other *HistoryOrigin) bool {
	return o.Segment == other.Segment && o.Floor == other.Floor && slices.Equal(o.Level1, other.Level1) &&
		slices.Equal(o.Logs, other.Logs) && o.CheckedFrom == other.CheckedFrom
}

// HistoryNews is the part of the history that follows the mark in a HistoryRequest.
type HistoryNews struct {
	Origin HistoryOrigin
	// Sealed describes the sealed segments, beginning with the one that the mark is in. If that segment is no longer
	// retained, it begins with Origin.Segment.
	Sealed []Segment
	// Tail has the facts of the open segment. If the mark is in that segment, Tail has only the bytes after the mark.
	Tail []byte
}

// End returns the mark up to which a caller has the history after adding n, if it had the history up to known before.
func (n *HistoryNews) End(known HistoryMark) HistoryMark {
	end := HistoryMark{Segment: max(known.Segment, n.Origin.Segment) + uint64(len(n.Sealed))}
	if end.Segment == known.Segment {
		end.Offset = known.Offset
	}

	end.Offset += uint64(len(n.Tail))
	return end
}

// HistoryReply is one node's response to a HistoryRequest.
type HistoryReply struct {
	Witness
	HistoryNews
	Applied uint64      // the node's applied index when it read its history
	End     HistoryMark // the end of the node's history; the reply stops short of it after MaxReplySegments
}

// Since returns a reply with the history after known. The caller must fill in Witness and Applied. The reply shares
// memory with h.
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

	origin := HistoryOrigin{Segment: first.Number, Floor: h.Floor, Level1: h.Level1, CheckedFrom: h.CheckedFrom}
	for _, log := range first.Cities {
		if log.First > 0 {
			origin.Logs = append(origin.Logs, CityRecords{City: log.City, First: log.First})
		}
	}
	return origin
}

// ExportRequest asks a node to prepare an export. The front end compares the exports of several nodes, so they must all
// export the same state. It therefore chooses an Index that they have not reached yet, and each node exports its state
// when it gets there. If the log does not grow that far, the nodes export their current state.
type ExportRequest struct {
	Ticket   uint64    // identifies the export, and is unrelated to event tickets; the caller chooses it at random
	City     dems.City // the city to export; zero means all
	MinIndex uint64    // the node waits until it has applied this index
	Index    uint64    // a node that has already applied this index returns NotReady
}

// ExportPart describes one part of an export, which consists of whole lines.
type ExportPart struct {
	Bytes  uint64
	Digest Digest
}

// ExportProgress is one message from FeedSource.Export. Each message but the last describes the next Part. The last one
// has Done, Witness, and the Position in the change feed that the exported state corresponds to.
type ExportProgress struct {
	Part     ExportPart
	Done     bool
	Witness  Witness
	Position dems.Position
}

// ExportSummary describes a whole export. Correct nodes that report the same Position also report the same Parts.
type ExportSummary struct {
	Position dems.Position
	Parts    []ExportPart
}

// Change converts f to an item of the change feed. It reports false if f is a rejected request, which the feed omits.
func (f *Fact) Change() (dems.Change, bool) {
	result := &f.Result
	if result.Code != dems.OK {
		return dems.Change{}, false
	}

	change := dems.Change{
		ID: f.ID, Command: f.Command, Timed: f.Timed, Outcome: result.Outcome,
		Affected: result.Affected, Effects: f.Effects, Before: f.Before, Holders: f.Holders, Waitlist: f.Waitlist,
		Orders: f.Orders, Dropped: f.Dropped, Archived: result.Archived, Regrouped: f.Regrouped, FormerTickets: f.FormerTickets,
	}
	change.Party, change.Code = f.party(), dems.TicketCode{}
	change.ScannedAt = time.Time{} // the feed has CheckedIn instead
	if change.Op == dems.CheckOut {
		change.PassedAt = time.Time{} // it was only a condition
	}

	switch op := f.Command.Op; {
	case f.Timed == dems.ExpireHold:
		change.Outcome = dems.Released
	case f.Timed == dems.CloseSales:
		change.Outcome = dems.Left
	case f.Timed == dems.ExtendOffer:
		change.Expires = result.Holds[0].Expires
	case f.Command.Plan != nil:
		// The command says everything about a seating plan. Its outcome can be Created or Updated, so it must not reach
		// the case for events below.
	case f.Command.All:
		// The command has checked out all guests at an event, and result.Count says how many there were.
		change.Inside = result.Count
	case op == dems.AddType: // the request may use the plural of the type's name, and omit the label
		change.Event, change.Label = dems.EventKey{Type: result.Type, TypeName: result.TypeName}, result.Label
	case f.Captioned:
		change.Title, change.Date = result.Event.Body().Title, result.Event.Start().Date
		change.RemovedDetails = result.Event.Details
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
		change.Event = ticket.Event
		change.Customer = ticket.Customer
		change.CheckedIn = ticket.CheckedIn
		change.Again = result.Again
		change.Outside = op == dems.CheckIn && ticket.Outside
		change.FormerPlaces = result.FormerPlaces
		change.TicketType = ticket.TicketType
		if len(result.Tickets) > 1 {
			// The second ticket is the one that was replaced, or with which the seat was exchanged. The operation's
			// OtherTicket says which JSON field of the change holds it.
			other := result.Tickets[1]
			other.Event, other.Category = dems.EventKey{}, "" // the change already has both
			if member, named := change.Member(op.Describe().OtherTicket).(**dems.Ticket); named {
				*member = &other
			}
		}
	}
	return change, true
}

// patch returns the patch that the change feed shows for a successful addEvent. It is the requested patch, plus the
// side effects of a seating plan: a plan determines the event's categories, and removing the plan also clears the
// blocked seats.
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

// party returns the seats that a successful fact concerns. It prefers the result to the command, because a request can
// omit the number of seats and rely on a default or on an existing hold.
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

// HistoryRequestFields encodes or decodes a HistoryRequest.
func HistoryRequestFields(c *Codec, r *HistoryRequest) {
	c.Uints(&r.MinIndex, &r.Known.Segment, &r.Known.Offset)
}

// HistoryReplyFields encodes or decodes a HistoryReply.
func HistoryReplyFields(c *Codec, r *HistoryReply) {
	witnessFields(c, &r.Witness)
	c.Uints(&r.Applied, &r.End.Segment, &r.End.Offset)

	checkedFromFields(c, &r.Origin.CheckedFrom)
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

// ExportRequestFields encodes or decodes an ExportRequest.
func ExportRequestFields(c *Codec, r *ExportRequest) {
	c.Uints(&r.Ticket, &r.MinIndex, &r.Index)
	c.Fixed(r.City[:])
}

// ExportProgressFields encodes or decodes an ExportProgress.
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
