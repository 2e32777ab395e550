package outbox

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"dems"
	"dems/cluster"
	"dems/frontend"
	"dems/internal/feature"
)

const (
	// maxCollected and maxCollectedBytes limit what one cursor adds to one write, and maxCollectedMoves the moves of both.
	// Together with maxMoveBytes, they stay within a payload of 256 KiB, and lists of dems.MaxPage.
	maxCollected      = 500
	maxCollectedBytes = 64 << 10
	maxCollectedMoves = 250
	// recordOverhead is the most bytes that a record needs in a write besides its Data.
	recordOverhead = 96
	// changesPerPage is higher than maxCollected, because many changes have no notice.
	changesPerPage = 4000
	// contactsPerRead is few enough for a brief read, for which the nodes don't have to meet.
	contactsPerRead = 250
)

// collection is what one round has found in the change feed.
type collection struct {
	added   []candidate
	moves   []guestMove // they belong to the same write as the cursors
	changes int         // how many were new
	more    bool        // the next round will find more
	// isRead is set if the offers' cursor has read the feed, and isBehind if it hasn't reached the end.
	isRead, isBehind bool
}

// candidate is a notice for a customer who may have no address.
type candidate struct {
	notice
	origin
	topic       uint64
	laterLetter *entry // the guest's first letter that was written after the change, or nil
	change      dems.Position
	from        cursor // where to resume if the candidate doesn't fit
}

// collect returns the records for the next changes, merged with those in x, and advances the cursors of p past them. Both
// are consistent even if it also returns an error. If isFull is set, it collects only offers.
func (o *Outbox) collect(ctx context.Context, p *progress, x *index, isFull bool) (found collection, _ error) {
	isTogether := p.news == p.offers
	changes, err := o.advance(ctx, &p.offers, offersOf, x, &found)
	found.changes = changes
	found.isRead = err == nil
	found.isBehind = found.more
	if err != nil || isFull || isTogether && p.news == p.offers {
		return found, err
	}

	_, err = o.advance(ctx, &p.news, newsOf, x, &found)
	return found, err
}

// advance is collect for one cursor, and returns the number of new changes. It leaves *at and *found unchanged if it fails.
func (o *Outbox) advance(ctx context.Context, at *cursor, notices noticesOf, x *index, found *collection) (changes int, _ error) {
	page, err := o.changesAfter(ctx, at.after, dems.ChangeFilter{})
	if errors.Is(err, dems.HistoryGone) {
		err = o.skipMissingHistory(ctx, at)
		found.more = found.more || err == nil
		return 0, err
	}
	if err != nil {
		return 0, err
	}
	candidates, next, err := candidatesIn(&page, *at, notices)
	if err == nil {
		candidates, err = o.withAddresses(ctx, candidates)
	}
	if err != nil {
		return 0, err
	}

	b := batch{index: x, collection: *found, bySubject: map[guestTopic]int{}}
	captions := map[dems.EventKey]dems.Caption{}
	for _, c := range candidates {
		if !b.hasRoomFor(&c) {
			next = c.from
			break
		}
		isWanted, err := o.complete(ctx, &c, captions)
		if err != nil {
			return 0, err
		}
		if isWanted {
			b.add(c)
		}
	}

	*found = b.collection
	found.more = found.more || page.More || page.Count > 0 && next.after != page.End
	*at = next
	return page.Count, nil
}

// batch is a collection to which one cursor adds.
type batch struct {
	collection
	index     *index
	bySubject map[guestTopic]int // where in added
	size      int
}

// hasRoomFor reports false if c has to wait for the next write.
func (b *batch) hasRoomFor(c *candidate) bool {
	if c.kind == expiredHold {
		// Only a record that is stored can be marked as missed.
		if _, isUnstored := b.bySubject[guestTopic{c.customer, newNotice(c.customer, offer, c.parts...).subject()}]; isUnstored {
			return false
		}
	}
	return b.size < maxCollectedBytes && len(b.moves) < maxCollectedMoves
}

func (b *batch) add(c candidate) {
	if c.kind == expiredHold {
		b.moves = append(b.moves, b.index.missOffer(&c)...)
		return
	}

	c.laterLetter = b.index.letterWrittenAfter(&c)
	key := guestTopic{c.customer, c.subject()}
	if at, isRepeated := b.bySubject[key]; isRepeated && c.hasSubjectOf(b.added[at].notice) {
		older := &b.added[at]
		older.notice = c.after(older.notice)
		older.happened = c.happened
		if older.laterLetter != nil { // otherwise it may need its topic to replace a record that it has absorbed
			older.laterLetter = c.laterLetter
		}
		return
	}

	c.topic = c.subject()
	if c.hasLosses() || c.kind == removed { // it must not replace a record that it hasn't absorbed
		c.topic = c.notice.topic(fmt.Sprint(c.change, " ", c.from.done))
	}
	b.moves = append(b.moves, b.index.absorb(&c)...)
	b.bySubject[key] = len(b.added)
	b.added = append(b.added, c)
	b.size += len(c.encode()) + recordOverhead
}

func (o *Outbox) changesAfter(ctx context.Context, after dems.Position, filter dems.ChangeFilter) (frontend.ChangePage, error) {
	return o.Cluster.Changes(ctx, frontend.ChangesQuery{Start: frontend.StartAfter, After: after, Filter: filter, Limit: changesPerPage, Frugal: true})
}

func (c *candidate) record() cluster.OutboxRecord {
	lane := cluster.WaitingLane
	if c.kind == offer {
		lane = cluster.UrgentLane
	}
	topic := c.topic
	if c.laterLetter != nil {
		topic = topicBefore(*c.laterLetter, topic)
	}
	return cluster.OutboxRecord{OutboxKey: cluster.OutboxKey{Lane: lane}, Customer: c.customer, Topic: topic, Data: c.encode()}
}

// candidatesIn returns up to maxCollected candidates from page, which begins at the cursor at, and the cursor after them.
func candidatesIn(page *frontend.ChangePage, at cursor, notices noticesOf) (found []candidate, _ cursor, _ error) {
	for change, err := range page.Changes {
		if err != nil {
			return nil, at, err
		}

		for count, noticeAt := notices(change); at.done < uint64(count); at.done++ {
			if len(found) == maxCollected {
				return found, at, nil
			}
			if n := noticeAt(int(at.done)); n.kind != noNotice {
				found = append(found, candidate{notice: n, origin: origin{happened: change.Time}, change: change.ID, from: at})
			}
		}
		at = cursor{after: change.ID}
	}
	return found, at, nil
}

// withAddresses returns the candidates whose customers had an address at the time of the change.
func (o *Outbox) withAddresses(ctx context.Context, candidates []candidate) ([]candidate, error) {
	since := map[dems.UserID]dems.Position{}
	for some := range slices.Chunk(candidates, contactsPerRead) {
		var search cluster.ContactSearch
		for i := range some {
			search.Customers = append(search.Customers, some[i].customer)
		}
		found, _, err := o.Cluster.Contacts(ctx, search)
		if err != nil {
			return nil, err
		}

		for _, contact := range found.Contacts {
			if contact.Address != "" {
				since[contact.Customer] = contact.AddressSince
			}
		}
	}

	return slices.DeleteFunc(candidates, func(c candidate) bool {
		position, hasAddress := since[c.customer]
		return !hasAddress || c.change.Compare(position) <= 0
	}), nil
}

// complete adds the captions that c has to store. known has those that were read for other candidates. isWanted is false if
// c needs no record.
func (o *Outbox) complete(ctx context.Context, c *candidate, known map[dems.EventKey]dems.Caption) (isWanted bool, err error) {
	switch {
	case c.kind == removed, c.kind == rebooked:
		return o.completeRemoval(ctx, c, known)
	case c.kind == dropped && !o.has(feature.WaitingListMail):
		return false, nil
	}

	for i, p := range c.parts {
		if p.lost == 0 && c.kind != dropped {
			continue
		}
		if c.parts[i].caption, err = o.knownCaption(ctx, p.event, c.change, known); err != nil {
			return false, err
		}
	}
	return true, nil
}

// completeRemoval is complete for the removal of an event. If that event had finished, the removal only tidies up, and the
// guest needs a message only if it has given her tickets that she can still use.
func (o *Outbox) completeRemoval(ctx context.Context, c *candidate, known map[dems.EventKey]dems.Caption) (isWanted bool, _ error) {
	isAhead := func(key dems.EventKey, caption dems.Caption) (bool, error) {
		event, err := o.describe(ctx, dems.EventView{Key: key, Details: new(caption.Details())})
		return !hadFinished(event, c.happened), err
	}

	gone := c.parts[len(c.parts)-1]
	if isWanted, err := isAhead(gone.event, gone.caption); err != nil || isWanted || c.kind == removed {
		return isWanted, err
	}

	target := c.parts[0]
	caption, err := o.knownCaption(ctx, target.event, c.change, known)
	if err != nil {
		return false, err
	}
	c.notice = newNotice(c.customer, moved, target) // the message for rebooked would say that her event was cancelled
	return isAhead(target.event, caption)
}

// knownCaption is lastCaption with known as its cache.
func (o *Outbox) knownCaption(ctx context.Context, key dems.EventKey, position dems.Position, known map[dems.EventKey]dems.Caption) (_ dems.Caption, err error) {
	if _, isKnown := known[key]; !isKnown {
		known[key], err = o.lastCaption(ctx, key, position)
	}
	return known[key], err
}

// lastCaption returns the caption of an event that existed at position, even if it has been removed since.
func (o *Outbox) lastCaption(ctx context.Context, key dems.EventKey, position dems.Position) (dems.Caption, error) {
	current, err := o.readEvent(ctx, key)
	if !errors.Is(err, dems.EventNotFound) {
		return current.Caption, err
	}

	filter := dems.ChangeFilter{Type: key.Type, TypeName: key.TypeName, ID: key.ID}
	for page := (frontend.ChangePage{End: position, More: true}); page.More; {
		if page, err = o.changesAfter(ctx, page.End, filter); err != nil {
			return dems.Caption{}, err
		}
		for change, err := range page.Changes {
			if err != nil {
				return dems.Caption{}, err
			}
			if change.Op == dems.RemoveEvent && change.Event == key {
				return captionOf(change.RemovedDetails), nil
			}
		}
	}
	return dems.Caption{}, nil
}

// skipMissingHistory moves *at to the oldest change. No trim passes the outbox, but a backup can lack the history.
func (o *Outbox) skipMissingHistory(ctx context.Context, at *cursor) error {
	page, err := o.Cluster.Changes(ctx, frontend.ChangesQuery{Start: frontend.StartOldest, Limit: 1})
	if err != nil {
		return err
	}
	if page.After.Compare(at.after) <= 0 { // the nodes have just been rolled back, and their outbox with them
		return errorOf(dems.HistoryGone)
	}

	o.Logger.Warn("guests get no email about changes that are missing from the history", "after", at.after, "until", page.After)
	*at = cursor{after: page.After}
	return nil
}
