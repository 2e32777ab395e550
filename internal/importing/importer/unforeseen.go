package importer

import (
	"cmp"

	"dems"
)

// Doubt says why the run may reject rows that a dry run counts as done. It is "" if the dry run knows all that matters.
func (p *Plan) Doubt() string {
	switch {
	case !p.options.DryRun || len(p.Problems.Headers) > 0:
		return ""
	case p.ledger == nil:
		return "it is unknown whether the rules allow these lines: a dry run only checks NDJSON"
	case !p.reading.HasBookings():
		return ""
	case p.options.User.IsCustomer():
		return "it is unknown whether these rows get seats: a customer's dry run does not see whether events are full, paid or on sale"
	case p.ledger.awaited != "":
		return "it is unknown whether these rows get seats: " +
			"there is a waiting list for " + p.ledger.awaited + ", and free seats go to that " +
			"list first"
	}
	return ""
}

// open enters an event as the cluster has it.
func (l *ledger) open(view dems.EventView) {
	l.stocks[view.Key] = newStock(view)
	if view.Waiting > 0 {
		name := view.Key.String()
		l.awaited = min(cmp.Or(l.awaited, name), name)
	}
}
