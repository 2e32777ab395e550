package outbox

import (
	"context"
	"errors"
	"time"

	"dems"
	"dems/cluster"
	"dems/internal/feature"
	"dems/internal/mail"
	"dems/internal/mail/message"
)

// errOfferMissed says that an offer has expired, and that managers still need to know that it wasn't sent.
var errOfferMissed = errors.New("the offer has expired")

// composeOffer sets made.message and made.offer, unless the guest has confirmed or declined the offer. It may also have
// expired just now, but then the sender finds that in the feed before it deletes the record.
func (o *Outbox) composeOffer(ctx context.Context, header message.Header, s *standing, wasMissed bool, made *rendering) error {
	switch {
	case wasMissed && !s.isGone && len(s.Tickets) == 0:
		return errOfferMissed
	case wasMissed: // a new offer gets a new record
		return nil
	}

	// The nodes decide whether the message is so late that the guest needs more time. The deadline is read afterwards.
	if o.has(feature.ExtendedOffers) {
		payload := cluster.Append(nil, &s.event, (*cluster.Codec).Event)
		if err := o.apply(ctx, dems.Command{Op: dems.RenewOffer, Time: now(), Customer: header.Customer, Payload: &payload}); err != nil {
			return err
		}
	}
	schedule, err := o.readSchedule(ctx, header.Customer)
	made.offer = offerIn(schedule.Holds, s.event)
	switch {
	case made.offer == nil:
		return err
	case !made.offer.Expires.After(time.Now()): // the nodes are about to release it
		return errOfferMissed
	}
	made.message = o.Mailer.Site().Offer(header, s.Event, int(made.offer.Count()), made.offer.Expires)
	return nil
}

// offerIn returns the offer for event among holds, or nil.
func offerIn(holds []dems.Hold, event dems.EventKey) *dems.Hold {
	for i, hold := range holds {
		if hold.Offer && hold.Event == event {
			return &holds[i]
		}
	}
	return nil
}

// reportsAfter returns what the nodes need to know about the offer in made after an attempt with result.
func (o *Outbox) reportsAfter(result mail.Result, made *rendering) []cluster.OfferReport {
	if made.offer == nil || !o.has(feature.ExtendedOffers) {
		return nil
	}

	report := cluster.OfferReport{Customer: made.offer.Customer, Event: made.offer.Event, Expires: made.offer.Expires}
	switch {
	case result.Outcome == mail.Delivered, made.message == nil: // the latter is marked as missed, and never sent
		report.State = cluster.OfferSettled
	case result.Outcome == mail.NotSent: // the attempt has shown nothing
		return nil
	case result.Stage == mail.StageData && result.Code == 0: // the message may have arrived, so its deadline must stand
		return nil
	case !refusesAddress(result):
		// The failure says nothing about the address. Without Expires, the nodes keep what they know about it.
		report.Expires = time.Time{}
	case result.Scope == mail.Everybody:
		// Other guests have got the same reply by now, so it was wrong to blame the address in an earlier attempt.
		report.State = cluster.OfferUnsent
	default:
		report.State = cluster.OfferRefused
	}
	return []cluster.OfferReport{report}
}

// refusesAddress reports whether the reply in result, taken alone, puts the fault in the recipient's address or mailbox.
func refusesAddress(result mail.Result) bool {
	if result.Hint == mail.Greylisted { // greylisting delays good addresses, too
		return false
	}
	isRejected := result.Outcome == mail.Refused && result.Stage == mail.StageRecipient && !result.IsTemporary()
	return result.BlamesRecipient() || isRejected && !result.BlamesSender()
}
