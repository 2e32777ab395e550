package cluster

import (
	"encoding/binary"

	"dems"
)

// GuestMarkKind says what a GuestMark records. The numbers are stored in snapshots.
type GuestMarkKind uint8

// The kinds of GuestMark.
const (
	GuestLeft   GuestMarkKind = 1 // the customer has given up her last booked seat
	GuestErased GuestMarkKind = 2 // the customer's contact was erased while she had a booking
	GuestLinked GuestMarkKind = 3 // a row of a guest list stands for the customer
)

// GuestMark is one entry of an event's dems.GuestRecord.
type GuestMark struct {
	Kind     GuestMarkKind
	Key      dems.GuestKey // the key of a link, and otherwise the customer's fingerprint
	Customer dems.UserID   // of a link
}

// GuestSearch asks for a page of the marks of Event. If Event is zero, it asks for GuestPage.Secret instead.
type GuestSearch struct {
	Event dems.EventKey
	City  dems.City // whose links are wanted
	From  GuestMark // the previous page's Next, or zero
}

// GuestPage is the answer to a GuestQuery. It is zero for an event that does not exist.
type GuestPage struct {
	Marks     []GuestMark // up to dems.MaxPage, sorted by kind and key
	Next      GuestMark   // the first mark of the next page, or zero
	Inherited bool        // the event was created below feature level 11

	Secret [16]byte // with which front ends key the IDs of imported guests; it must not reach a client or a log
}

// GuestLinks is the payload of dems.LinkGuests.
type GuestLinks struct {
	Event dems.EventKey
	Links []dems.GuestLink // up to dems.MaxPage
}

// GuestSearchFields encodes or decodes a GuestSearch.
func GuestSearchFields(c *Codec, search **GuestSearch) {
	s := pointee(c, search)
	c.Event(&s.Event)
	c.Fixed(s.City[:])
	guestMarkFields(c, &s.From)
}

// GuestPageFields encodes or decodes a GuestPage.
func GuestPageFields(c *Codec, page *GuestPage) {
	List(c, &page.Marks, dems.MaxPage, 9, guestMarkFields) // a mark takes at least 9 bytes
	guestMarkFields(c, &page.Next)
	c.Flag(&page.Inherited)
	c.Fixed(page.Secret[:])
}

// DecodeGuestPage decodes the answer to a GuestQuery.
func DecodeGuestPage(data []byte) (GuestPage, error) { return Decode(data, "guests", GuestPageFields) }

// GuestLinksFields encodes or decodes GuestLinks.
func GuestLinksFields(c *Codec, links *GuestLinks) {
	c.Event(&links.Event)
	List(c, &links.Links, dems.MaxPage, 8+minUserBytes, func(c *Codec, link *dems.GuestLink) {
		GuestKeyFields(c, &link.Key)
		c.User(&link.Customer)
	})
}

func guestMarkFields(c *Codec, mark *GuestMark) {
	Integer(c, &mark.Kind, int(GuestLinked))
	GuestKeyFields(c, &mark.Key)
	if mark.Kind == GuestLinked {
		c.User(&mark.Customer)
	}
}

// GuestKeyFields encodes or decodes key in eight bytes. A varint would usually be longer.
func GuestKeyFields(c *Codec, key *dems.GuestKey) {
	var raw [8]byte
	binary.BigEndian.PutUint64(raw[:], uint64(*key))
	c.Fixed(raw[:])
	if c.reading {
		*key = dems.GuestKey(binary.BigEndian.Uint64(raw[:]))
	}
}
