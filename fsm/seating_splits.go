package fsm

import (
	"slices"

	"dems"
	"dems/fsm/internal/packed"
	"dems/internal/feature"
)

// A new seating plan can put an aisle between the places of a party, or remove one. The party is then regrouped: split
// or joined. From level 7 on, the change feed reports that.

// regroupedBy returns the bookings and then the holds of e that the seating next would split or join. fit is false if
// their orders have more seats than one change may list.
func (m *Machine) regroupedBy(e *event, next *eventSeating) (groups []seatGroup, fit bool) {
	changesPlan := e.seating != nil && next != nil && next.plan != e.plan()
	if !changesPlan || !feature.Has(m.Level(), feature.Regrouping) {
		return nil, true
	}

	groups = m.groups(e)
	for _, h := range e.holds.All() {
		groups = append(groups, h.group(e))
	}

	moved := &event{seating: next}
	groups = slices.DeleteFunc(groups, func(g seatGroup) bool {
		wasSplit := g.isSplit()
		g.event = moved
		return g.isSplit() == wasSplit
	})

	seats := 0
	for _, o := range m.ordersOf(groups) {
		for _, g := range m.groupsOf(o) {
			seats += int(g.size())
		}
	}
	return groups, seats <= m.limits.regroupedSeats
}

// ordersOf returns the orders of groups, each once.
func (s *state) ordersOf(groups []seatGroup) (orders []*order) {
	var listed packed.Map[struct{}]
	for i := range groups {
		o := s.orderOf(groups[i].seat)
		if o == nil {
			continue
		}
		wasListed := listed.Set(uint64(o.number), struct{}{})
		if !wasListed {
			orders = append(orders, o)
		}
	}
	return orders
}

// regroup adds groups, the result of regroupedBy, to the change that the history will record. e must already have its
// new plan. The groups' orders get new revisions, because an order shows whether its parties are split.
func (m *Machine) regroup(e *event, groups []seatGroup) {
	for _, g := range groups {
		g.event = e
		m.pending.regrouped = append(m.pending.regrouped, dems.Regrouped{Customer: m.userOf(g.seat), Party: m.partyOf(&g)})
	}
	for _, o := range m.ordersOf(groups) {
		m.touchCustomer(o.customer)
		m.pending.changedOrders = append(m.pending.changedOrders, m.orderView(m.revise(o)))
	}
}
