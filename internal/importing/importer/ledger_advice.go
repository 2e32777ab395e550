package importer

import (
	"dems"
	"dems/internal/advice"
)

// adviseOnSeats returns the detail that a front end would give a refusal of some seats, as far as the ledger knows the event.
func (p *Plan) adviseOnSeats(command *dems.Command, code dems.Code, wanted dems.Item) string {
	if limit := p.monthlyLimit(); code == dems.MonthlyLimit && limit != nil {
		return advice.OnMonthlyLimit(*limit)
	}

	refusal := advice.Refusal{Code: code, Op: command.Op, Wanted: wanted, Plain: command.Advice(code)}
	s := p.ledger.stocks[wanted.Event]
	if s == nil || !refusal.NeedsEvent() {
		return refusal.Plain
	}
	if code == dems.EventFull && s.layout != nil { // the stock's counts ignore blocked places
		return refusal.Plain
	}
	return refusal.With(s.view(wanted.Event), p.options.Today)
}

// adviseOnEvent is adviseOnSeats for a step that adds or changes an event.
func (p *Plan) adviseOnEvent(step *Step, code dems.Code) string {
	refusal := advice.Of(&step.Command, code, nil, step.Command.Advice(code))
	if s := p.ledger.stocks[step.Command.Event]; s != nil {
		return refusal.With(s.view(step.Command.Event), p.options.Today)
	}
	return refusal.With(&step.Present, p.options.Today)
}

// view returns the event with the rules and the counts of the stock. Held seats count as booked.
func (s *stock) view(key dems.EventKey) *dems.EventView {
	free := max(s.capacity-s.taken, 0)
	var categories dems.ByCategory
	for name, seats := range s.rules.categories.All() {
		taken := s.takenIn[name]
		available := min(free, max(int(seats)-taken, 0))
		categories = append(categories, dems.CategoryView{Name: name, Booked: uint32(taken), Available: uint32(available)})
	}

	return &dems.EventView{
		Key: key, Capacity: uint32(s.taken + free), Booked: uint32(s.taken), ByCategory: &categories,
		Details: &dems.Details{
			SeatsPerCustomer: uint32(s.rules.perCustomer), Categories: s.rules.categories,
			Opens: s.rules.opens, Closes: s.rules.closes, EndDate: s.rules.lastDay,
		},
	}
}
