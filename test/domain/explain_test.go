package domain

import (
	"testing"

	"dems"
)

// TestRefusalsNameTheInvalidValue shows that the detail names the value and the reason.
func TestRefusalsNameTheInvalidValue(t *testing.T) {
	cities := dems.DefaultCities()
	right := dems.Request{Op: "addEvent", By: "TORM0001", EventID: "TORM100519", EventType: "seminar", Capacity: "1"}
	book := dems.Request{Op: "bookEvent", By: "TORM0001", CustomerID: "TORC0001", EventID: "TORM100519", EventType: "seminar"}
	for want, change := range map[string]func(r *dems.Request){
		`invalid_user_id: "NYCM0001" is not valid: the cluster has no city NYC. Its cities are MTL, OTW, TOR.`:    func(r *dems.Request) { r.By = "NYCM0001" },
		`invalid_event_id: "TORM310219" is not valid: the date 2019-02-31 does not exist.`:                        func(r *dems.Request) { r.EventID = "TORM310219" },
		`invalid_event_id: "NYCM100519" is not valid: the cluster has no city NYC. Its cities are MTL, OTW, TOR.`: func(r *dems.Request) { r.EventID = "NYCM100519" },
		`invalid_event_id: "seminar" is not valid. ` + dems.InvalidEventID.Advice():                               func(r *dems.Request) { r.EventID, r.EventType = r.EventType, r.EventID },
		`invalid_event_type: "party" is not valid. ` + dems.InvalidEventType.Advice():                             func(r *dems.Request) { r.EventType = "party" },
		`invalid_event_type: eventType is missing. ` + dems.InvalidEventType.Advice():                             func(r *dems.Request) { r.EventType = "" },
		`invalid_capacity: "0" is not valid. ` + dems.InvalidCapacity.Advice():                                    func(r *dems.Request) { r.Capacity = "0" },
		`invalid_user_id: "TORM0002" is not valid: it must be a customer ID, such as TORC0001.`: func(r *dems.Request) {
			*r = book
			r.CustomerID = "TORM0002"
		},
	} {
		request := right
		change(&request)
		if _, err := cities.Parse(request); err == nil || err.Error() != want {
			t.Errorf("%v, want %s", err, want)
		}
	}
}
