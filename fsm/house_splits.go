package fsm

import (
	"slices"

	"dems"
	"dems/fsm/internal/packed"
	"dems/internal/feature"
)

// Another plan can put an aisle between the places of a party, or take one away. From level 7 on, its change says so.

// regroupedBy returns the bookings and then the holds of e that are split in its house and not in the next one, or the
// reverse. It reports false if their orders have more seats than one change may list.
func (m *Machine) regroupedBy(e *event, next *house) (lots []lot, fit bool) {
	changesPlan := e.house != nil && next != nil && next.plan != e.plan()
	if !changesPlan || !feature.Has(m.Level(), feature.Regrouping) {
		return nil, true
	}

	lots = m.lots(e)
	for _, h := range e.holds.All() {
		lots = append(lots, h.lot(e))
	}

	moved := &event{house: next}
	lots = slices.DeleteFunc(lots, func(l lot) bool {
		wasSplit := l.isSplit()
		l.event = moved
		return l.isSplit() == wasSplit
	})

	seats := 0
	for _, o := range m.ordersOf(lots) {
		for _, l := range m.lotsOf(o) {
			seats += int(l.size())
		}
	}
	return lots, seats <= m.limits.regroupedSeats
}

// ordersOf returns the orders of some lots, each once.
func (s *state) ordersOf(lots []lot) (orders []*order) {
	var listed packed.Map[struct{}]
	for i := range lots {
		if o := s.orderOf(lots[i].seat); o != nil && !listed.Set(uint64(o.number), struct{}{}) {
			orders = append(orders, o)
		}
	}
	return orders
}

// regroup notes the lots of regroupedBy for the next fact, once e has its new plan. Their orders get new revisions.
func (m *Machine) regroup(e *event, lots []lot) {
	for _, l := range lots {
		l.event = e
		m.regrouped = append(m.regrouped, dems.Regrouped{Customer: m.userOf(l.seat), Party: m.partyOf(&l)})
	}
	for _, o := range m.ordersOf(lots) {
		m.touchCustomer(o.customer)
		m.changedOrders = append(m.changedOrders, m.orderView(m.revise(o)))
	}
}
