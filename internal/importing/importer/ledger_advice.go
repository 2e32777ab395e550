package importer

import (
	"dems"
	"dems/internal/advice"
)

// adviseOnSeats returns the detail that a front end would return when it rejects wanted with code, as far as the ledger
// knows the event.
func (p *Plan) adviseOnSeats(command *dems.Command, code dems.Code, wanted dems.Item) string {
	if limit := p.monthlyLimit(); code == dems.MonthlyLimit && limit != nil {
		return advice.OnMonthlyLimit(*limit)
	}

	if code == dems.EventFull && (wanted.Seats > 1 || wanted.Category != "") {
		return advice.TooFewSeats
	}

	refusal := advice.Refusal{
		Code: code, Op: command.Op, Wanted: wanted, Plain: command.Advice(code),
		OverLimit: command.OverLimit && p.manages(wanted.Event.ID.City),
	}
	s := p.ledger.stocks[wanted.Event]
	if s == nil || !refusal.NeedsEvent() {
		return refusal.Plain
	}
	return refusal.With(s.view(wanted.Event), p.options.Today)
}

// view returns the event with the rules and the capacity of the stock.
func (s *stock) view(key dems.EventKey) *dems.EventView {
	details := s.rules.dates.details()
	details.SeatsPerCustomer, details.Categories = uint32(s.rules.perCustomer), s.rules.categories
	details.Opens, details.Closes = s.rules.opens, s.rules.closes
	return &dems.EventView{Key: key, Capacity: uint32(s.capacity), Details: details}
}
