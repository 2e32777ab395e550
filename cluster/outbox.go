package cluster

import (
	"math"
	"time"

	"dems"
)

// OutboxMode says whether the cluster sends its guests mail.
type OutboxMode uint8

// The modes. Their numbers are stored.
const (
	OutboxUnused OutboxMode = iota // no front end has ever had a mail server
	OutboxRunning
	OutboxPaused     // the cluster was restored, so records are added but not sent
	OutboxStopped    // by an operator
	OutboxHandedOver // in a backup: the cluster that is restored from it continues with OutboxRunning
)

// Collects reports whether records are added in this mode, so that the history has to be kept for the outbox.
func (m OutboxMode) Collects() bool { return m != OutboxUnused && m != OutboxStopped }

// OutboxHead is the part of the outbox that is replaced by compare-and-swap.
type OutboxHead struct {
	Revision uint64 // counts the writes
	Mode     OutboxMode
	Position dems.Position // the changes up to here are no longer needed
	Sender   string        // the ID of the front end that works on the outbox, or ""
	Data     string        // only front ends interpret it
}

// OutboxHeadFields encodes or decodes an OutboxHead.
func OutboxHeadFields(c *Codec, h *OutboxHead) {
	c.Uint(&h.Revision)
	Integer(c, &h.Mode, int(OutboxHandedOver))
	PositionFields(c, &h.Position)
	Text(c, &h.Sender, MaxNameBytes)
	Text(c, &h.Data, maxOutboxDataBytes)
}

// OutboxLane is one of the queues of the outbox.
type OutboxLane uint8

// The lanes. Their numbers are stored.
const (
	UrgentLane OutboxLane = iota
	WaitingLane
	RefusedLane
	UndeliverableLane
	SharedLane // has no messages, but an OutboxShare for each group of records that dems.QueueMail has added
	OutboxLanes
)

// OutboxKey identifies a record. Records are sorted by its fields.
type OutboxKey struct {
	Lane   OutboxLane
	Due    uint64 // in Unix milliseconds; 0 means immediately
	Number uint64 // assigned by the state machine, and kept when the record moves
}

// OutboxKeyFields encodes or decodes an OutboxKey.
func OutboxKeyFields(c *Codec, k *OutboxKey) {
	Integer(c, &k.Lane, int(SharedLane))
	c.Uints(&k.Due, &k.Number)
}

// OutboxRecord stands for an unsent message. It contains no name and no address.
type OutboxRecord struct {
	OutboxKey
	Customer dems.UserID
	// A record replaces any other with the same Customer, Topic and Share. That bounds the lanes without a limit.
	Topic uint64
	Share uint64 // the Number of a record in SharedLane, or 0
	Users uint64 // in SharedLane: how many records refer to this one
	Added time.Time
	Data  string // only front ends interpret it
	Note  string // likewise, but a move replaces it
}

// OutboxRecordFields encodes or decodes an OutboxRecord.
func OutboxRecordFields(c *Codec, r *OutboxRecord) {
	OutboxKeyFields(c, &r.OutboxKey)
	c.User(&r.Customer)
	c.Uints(&r.Topic, &r.Share, &r.Users)
	c.Time(&r.Added)
	Text(c, &r.Data, maxOutboxDataBytes)
	Text(c, &r.Note, maxOutboxNoteBytes)
}

// OutboxWrite is the payload of dems.WriteOutbox. Its fields are applied in order.
type OutboxWrite struct {
	// Head replaces the current head. Unless IsForced is set, both must have the same Revision.
	Head     OutboxHead
	IsForced bool
	DropsAll bool
	Moves    []OutboxMove
	Added    []OutboxRecord // only Lane, Customer, Topic and Data are used
	Offers   []OfferReport  // from feature level 11 on
}

// OfferReport tells the nodes what has become of an offer's email. They extend the offer only while that is OfferUnsent.
type OfferReport struct {
	Customer dems.UserID
	Event    dems.EventKey
	// Expires is as the sender has read it, so that the report doesn't apply to a later offer. It is zero for an attempt
	// that has failed without showing anything about the address.
	Expires time.Time
	State   OfferMail
}

// OfferMail is the state of an offer's email.
type OfferMail uint8

// The states. Their numbers are stored.
const (
	OfferUnsent  OfferMail = iota // for a reason that isn't the guest's address
	OfferRefused                  // the mail server refuses the guest's address
	OfferSettled                  // it has been sent, or never will be
)

// The tags of OutboxWrite, MailRequest and OutboxSearch. Each has only one.
const (
	offerReportsTag     Tag = 1
	includesWaitlistTag Tag = 1
	onlyWaitlistTag     Tag = 1
)

func offerReportFields(c *Codec, r *OfferReport) {
	c.User(&r.Customer)
	c.Event(&r.Event)
	c.Time(&r.Expires)
	Integer(c, &r.State, int(OfferSettled))
}

// OutboxMove deletes or moves the record From. It does nothing if that no longer exists, so it can be repeated.
type OutboxMove struct {
	From    OutboxKey
	Deletes bool
	Lane    OutboxLane
	Due     uint64
	Topic   uint64
	Note    string
}

// OutboxWriteFields encodes or decodes an OutboxWrite.
func OutboxWriteFields(c *Codec, w *OutboxWrite) {
	OutboxHeadFields(c, &w.Head)
	c.Flag(&w.IsForced)
	c.Flag(&w.DropsAll)
	List(c, &w.Moves, dems.MaxPage, 1, func(c *Codec, m *OutboxMove) {
		OutboxKeyFields(c, &m.From)
		c.Flag(&m.Deletes)
		Integer(c, &m.Lane, int(UndeliverableLane))
		c.Uints(&m.Due, &m.Topic)
		Text(c, &m.Note, maxOutboxNoteBytes)
	})
	List(c, &w.Added, dems.MaxPage, minUserBytes, func(c *Codec, r *OutboxRecord) {
		Integer(c, &r.Lane, int(WaitingLane))
		c.User(&r.Customer)
		c.Uint(&r.Topic)
		Text(c, &r.Data, maxOutboxDataBytes)
	})

	list := c.Tagged()
	if list.Field(offerReportsTag, len(w.Offers) > 0) {
		List(c, &w.Offers, dems.MaxPage, minUserBytes, offerReportFields)
		c.Check(len(w.Offers) > 0, "an empty list of offers")
	}
	list.End()
}

// MailRequest is the payload of dems.QueueMail. It adds a record with Topic and Data for the command's customer. Without
// a customer, it adds one for every guest of Event, and stores Shared once for all of them.
type MailRequest struct {
	Event        dems.EventKey
	Topic        uint64
	Data, Shared string
	// IncludesWaitlist adds the guests who are on the waiting list or have an offer. It needs feature level 11.
	IncludesWaitlist bool
}

// MailRequestFields encodes or decodes a MailRequest.
func MailRequestFields(c *Codec, r *MailRequest) {
	c.Event(&r.Event)
	c.Uint(&r.Topic)
	Text(c, &r.Data, maxOutboxNoteBytes)
	Text(c, &r.Shared, maxOutboxSharedBytes)

	list := c.Tagged()
	if list.Field(includesWaitlistTag, r.IncludesWaitlist) && c.reading {
		r.IncludesWaitlist = true
	}
	list.End()
}

// OutboxShare is the Data of a record in SharedLane.
type OutboxShare struct {
	Event dems.EventCaption // the event may be removed before the messages are sent
	Data  string            // MailRequest.Shared
}

// OutboxShareFields encodes or decodes an OutboxShare.
func OutboxShareFields(c *Codec, s *OutboxShare) {
	captionFields(c, &s.Event)
	Text(c, &s.Data, maxOutboxSharedBytes)
}

// OutboxSearch holds the parameters of an OutboxQuery. It has no user, so the front end must check who asks. The zero
// OutboxSearch returns only the head and the counts.
type OutboxSearch struct {
	// PerLane asks for the first records of each lane of messages.
	PerLane int

	// Limit asks for a page of the records that follow After, and whose Data contains Containing. It includes SharedLane
	// only if After is in it.
	Limit      int
	After      OutboxKey
	Containing string

	// GuestsOf asks only for the Audience of an event. With OnlyWaitlist, which needs feature level 11, that consists of
	// the guests who are on the waiting list or have an offer, instead of those with tickets.
	GuestsOf     dems.EventKey
	OnlyWaitlist bool
}

// OutboxSearchFields encodes or decodes *search. When c is decoding, it first sets *search to a new OutboxSearch.
func OutboxSearchFields(c *Codec, search **OutboxSearch) {
	s := pointee(c, search)
	list := c.Tagged()
	if list.Field(onlyWaitlistTag, s.OnlyWaitlist) && c.reading {
		s.OnlyWaitlist = true
	}
	list.End()
	Integer(c, &s.PerLane, dems.DefaultPage)
	Integer(c, &s.Limit, dems.MaxPage)
	OutboxKeyFields(c, &s.After)
	Text(c, &s.Containing, maxOutboxNoteBytes)
	c.Event(&s.GuestsOf)
}

// OutboxView is the answer to an OutboxQuery.
type OutboxView struct {
	Head     OutboxHead
	Counts   [OutboxLanes]int
	Records  []OutboxRecord
	More     bool // the page ends before the last record
	Audience Audience
}

// Audience counts an event's guests by whether they have a working address.
type Audience struct {
	Reachable, Unreachable int
	UnreachableIDs         []dems.UserID // the first dems.MaxPage, in booking order
}

// OutboxViewFields encodes or decodes an OutboxView.
func OutboxViewFields(c *Codec, v *OutboxView) {
	OutboxHeadFields(c, &v.Head)
	for lane := range v.Counts {
		Integer(c, &v.Counts[lane], math.MaxInt32)
	}
	List(c, &v.Records, dems.MaxPage, minUserBytes, OutboxRecordFields)
	c.Flag(&v.More)
	Integer(c, &v.Audience.Reachable, dems.MaxCapacity+dems.MaxWaiting)
	Integer(c, &v.Audience.Unreachable, dems.MaxCapacity+dems.MaxWaiting)
	List(c, &v.Audience.UnreachableIDs, dems.MaxPage, minUserBytes, (*Codec).User)
}

// DecodeOutboxView decodes the answer to an OutboxQuery.
func DecodeOutboxView(data []byte) (OutboxView, error) {
	return Decode(data, "outbox", OutboxViewFields)
}
