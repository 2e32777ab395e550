package ledger

import (
	"testing"

	"dems"
)

func TestMayBeAtLimit(t *testing.T) {
	id, _ := dems.ParseEventID("MTLM100531")
	booked, wanted := dems.KeyOf("seminar", id), dems.KeyOf("conference", id)
	customer, _ := dems.ParseUserID("TORC:48213")

	l, err := New(dems.Position{}, []dems.ExportLine{
		{Kind: dems.ExportEvent, Event: dems.EventView{Key: wanted, Capacity: 1, Revision: 1}},
		{Kind: dems.ExportEvent, Event: dems.EventView{Key: booked, Capacity: 1, Booked: 1, Revision: 2}},
		{Kind: dems.ExportBooking, Event: dems.EventView{Key: booked}, Customer: customer},
	})
	if err != nil {
		t.Fatal(err)
	}

	for name, test := range map[string]struct {
		limits []*int
		want   bool
	}{
		"reached": {[]*int{new(1)}, true}, "not reached": {[]*int{new(2)}, false}, "none": {[]*int{nil}, false},
		"one of two is reached": {[]*int{nil, new(1)}, true},
	} {
		l.SetMonthlyLimit(test.limits...)
		if got := l.MayBeAtLimit(wanted, customer); got != test.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}
