package outbox

import (
	"context"
	"errors"
	"slices"

	"dems"
	"dems/cluster"
	"dems/frontend"
)

const (
	// maxCollected and maxCollectedBytes limit what one cursor adds to one write, so that both fit into a payload.
	maxCollected      = 500
	maxCollectedBytes = 64 << 10
	// recordOverhead is the most bytes that a record needs in a write besides its Data.
	recordOverhead = 96
	// changesPerPage is higher than maxCollected, because many changes have no notice.
	changesPerPage = 4000
	// contactsPerRead is few enough for a brief read, for which the nodes don't have to meet.
	contactsPerRead = 250
)

// collection is what one round has found in the change feed.
type collection struct {
	records []cluster.OutboxRecord
	changes int  // how many were new
	more    bool // the next round will find more
}

// candidate is a notice for a customer who may have no address.
type candidate struct {
	notice
	change    dems.Position
	isRemoval bool   // the change has supplied the caption
	from      cursor // where to resume if the candidate doesn't fit
}

// collect returns the records for the next changes, and advances the cursors of t past them. Both are consistent even
// if it also returns an error.
func (o *Outbox) collect(ctx context.Context, t *table) (collection, error) {
	isTogether := t.news == t.offers
	found, err := o.advance(ctx, &t.offers, offersOf, cluster.UrgentLane)
	if err != nil || o.isFull(t) || isTogether && t.news == t.offers {
		return found, err
	}

	news, err := o.advance(ctx, &t.news, newsOf, cluster.WaitingLane)
	found.records = append(found.records, news.records...)
	found.more = found.more || news.more
	return found, err
}

// advance is collect for one cursor. It leaves *at unchanged if it fails.
func (o *Outbox) advance(ctx context.Context, at *cursor, notices noticesOf, lane cluster.OutboxLane) (collection, error) {
	page, err := o.changesAfter(ctx, at.after, dems.ChangeFilter{})
	if errors.Is(err, dems.HistoryGone) {
		return collection{}, o.skipMissingHistory(ctx, at)
	}
	if err != nil {
		return collection{}, err
	}
	candidates, next, err := candidatesIn(&page, *at, notices)
	if err == nil {
		candidates, err = o.withAddresses(ctx, candidates)
	}
	if err != nil {
		return collection{}, err
	}

	found, size := collection{changes: page.Count}, 0
	captions := map[dems.EventKey]dems.Caption{}
	for _, c := range candidates {
		if size >= maxCollectedBytes {
			next = c.from
			break
		}
		if err := o.addCaptions(ctx, &c, captions); err != nil {
			return collection{}, err
		}

		record := c.record(lane)
		found.records = append(found.records, record)
		size += len(record.Data) + recordOverhead
	}
	found.more = page.More || page.Count > 0 && next.after != page.End
	*at = next
	return found, nil
}

func (o *Outbox) changesAfter(ctx context.Context, after dems.Position, filter dems.ChangeFilter) (frontend.ChangePage, error) {
	return o.Cluster.Changes(ctx, frontend.ChangesQuery{Start: frontend.StartAfter, After: after, Filter: filter, Limit: changesPerPage, Frugal: true})
}

func (c *candidate) record(lane cluster.OutboxLane) cluster.OutboxRecord {
	suffix := ""
	if c.kind == cancelled { // each says how many tickets were lost, so it doesn't replace an earlier one
		suffix = c.change.String()
	}
	return cluster.OutboxRecord{OutboxKey: cluster.OutboxKey{Lane: lane}, Customer: c.customer, Topic: c.topic(suffix), Data: c.encode()}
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
				found = append(found, candidate{notice: n, change: change.ID, isRemoval: change.Op == dems.RemoveEvent, from: at})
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

// addCaptions completes the parts of c with lost tickets. known has the captions that were read for other candidates.
func (o *Outbox) addCaptions(ctx context.Context, c *candidate, known map[dems.EventKey]dems.Caption) (err error) {
	for i, p := range c.parts {
		if p.lost == 0 || c.isRemoval {
			continue
		}
		if _, isKnown := known[p.event]; !isKnown {
			if known[p.event], err = o.lastCaption(ctx, p.event, c.change); err != nil {
				return err
			}
		}
		c.parts[i].caption = known[p.event]
	}
	return nil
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
