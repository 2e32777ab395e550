package cluster

// From level 11 on, every new optional field of a command, a result or a stored record goes into a tagged list:
//
//	85 00 · for each field that is set, by ascending tag: tag uvarint · value · and finally 0
//
// A list without fields has no bytes at all, so values that use none keep the encoding of the earlier levels. Each
// value still has only one encoding, as the digests require.

// taggedMark begins a tagged list (see markFields).
var taggedMark = []byte{0x85, 0x00}

// Tag identifies a field in a tagged list. Each kind of record numbers its own fields from 1. A released tag is never
// renumbered or reused.
type Tag uint64

// TaggedList encodes or decodes the optional fields of one record:
//
//	list := c.Tagged()
//	if list.Field(noteTag, order.Note != "") {
//		Text(c, &order.Note, maxNoteBytes)
//		c.Check(order.Note != "", "an empty note")
//	}
//	list.End()
//
// The list must stand directly before a varint that is always present, or at the very end of the data.
type TaggedList struct {
	c        *Codec
	last     Tag  // of the latest call of Field
	begun    bool // the mark has been written or read
	next     Tag  // a reader only: the tag that it has read, or 0 for the end of the list
	needsTag bool // a reader only: next is used up, and the caller's value stands before the following tag
}

// Tagged begins a tagged list. Call Field for every field that the record can have, by ascending tag, and then End.
func (c *Codec) Tagged() TaggedList {
	list := TaggedList{c: c}
	if c.reading && markFields(c, taggedMark, false) {
		list.begun = true
		c.Uint((*uint64)(&list.next))
		c.Check(list.next != 0, "an empty tagged list")
	}
	return list
}

// Field reports whether the list has the field tag. If so, the caller must encode or decode its value, and reject an
// empty one. A Boolean needs no value. A writer adds the field if isSet is true, and a reader ignores isSet.
func (l *TaggedList) Field(tag Tag, isSet bool) bool {
	l.c.Check(tag > l.last, "tags that are out of order")
	l.last = tag

	if l.c.reading {
		l.readTag()
		l.needsTag = l.next == tag
		return l.needsTag
	}

	if isSet {
		markFields(l.c, taggedMark, !l.begun)
		l.begun = true
		l.c.Uint((*uint64)(&tag))
	}
	return isSet
}

// End ends the list. A reader rejects a tag that no call of Field has taken, because it is unknown, repeated or out of
// order. Skipping an unknown field would make this node compute something other than a node that knows it.
func (l *TaggedList) End() {
	switch {
	case l.c.reading:
		l.readTag()
		l.c.Check(l.next == 0, "an unknown or misplaced tag")
	case l.begun:
		l.c.Uint(new(uint64))
	}
}

func (l *TaggedList) readTag() {
	if l.needsTag {
		l.next = 0 // after an error, Uint leaves its argument as it is
		l.needsTag = false
		l.c.Uint((*uint64)(&l.next))
	}
}
