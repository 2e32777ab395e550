package client_test

import (
	"cmp"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"dems"
	"dems/client"
	"dems/cluster"
	"dems/test/draw"
)

func TestEveryOperationHasAMethod(t *testing.T) {
	for _, op := range dems.Ops() {
		name := strings.ToUpper(op.String()[:1]) + op.String()[1:]

		_, found := reflect.TypeFor[*client.Client]().MethodByName(name)
		if !found {
			t.Errorf("Client lacks the method %s", name)
		}
	}
}

func TestEveryOperationIsSentAndLoggedAsDescribed(t *testing.T) {
	folder := t.TempDir()
	s, _ := startWithEvent(t, withLog(t, folder))
	if _, err := s.cluster.Change(t.Context(), cluster.Change{Kind: cluster.Raise}); err != nil {
		t.Fatal(err)
	}
	before := len(s.frontEnds[0].Requests())

	for i, op := range dems.Ops() {
		asked := draw.ExtendedRequest(op)
		command, err := dems.DefaultCities().Parse(asked)
		if err != nil {
			t.Fatal(err)
		}

		_, err = s.Do(t.Context(), command)
		if failed, ok := err.(*client.Error); err != nil && (!ok || failed.Sequence == 0) {
			t.Fatalf("%s does not reach the state machine: %v", op, err)
		}

		sent := s.frontEnds[0].Requests()[before+i]
		if sent.Method != op.Describe().Method || (sent.Key != "") != op.Mutates() {
			t.Errorf("%s is sent as %+v", op, sent)
		}

		logged := readLog(t, folder, "TORM0001")[2*i]
		for p := range op.Parameters().All() {
			want := cmp.Or(*asked.Field(p), "<nil>")
			switch p {
			case dems.ParamBlocked:
				want = "[Stalls/A/1-2 Stalls/A/3]"
			case dems.ParamTicketTypes:
				want = "[Adult =1+1, <b>]"
			case dems.ParamSeatTypes:
				want = "[Adult <nil>]"
			case dems.ParamPlaces:
				want = "[Stalls/A/1 Stalls/A/2]"
			case dems.ParamCode, dems.ParamRows, dems.ParamDrawing:
				want = "<nil>"
			case dems.ParamItems:
				want = "[map[category:stalls eventID:TORM100519 eventType:seminar seats:2]]"
			case dems.ParamFromOrder:
				want = "map[customerID:MTLC0003 orderID:guest-cart]"
			case dems.ParamCategories:
				want = "map[stalls:3 student:1]"
			}

			if fmt.Sprint(logged[p.String()]) != want {
				t.Errorf("%s: the user log has %s %v, want %s", op, p, logged[p.String()], want)
			}
		}
	}
}

func TestUndescribedOperationIsNotSent(t *testing.T) {
	s := start(t, "TORM0001", 1, nil)
	command := draw.Example(t, dems.GetEvent)
	command.Op = dems.Op(len(dems.Ops()) + 1)

	_, err := s.Do(t.Context(), command)
	wantError(t, err, dems.MalformedRequest)
	check(t, nil, 0, len(s.frontEnds[0].Requests()))
}

func TestFiltersOfBrowseAreLogged(t *testing.T) {
	folder := t.TempDir()
	s := start(t, "TORM0001", 1, withLog(t, folder))
	event := eventKey(t, dems.Seminar, "TORM100519")

	browse := dems.Browse{City: event.ID.City, Type: event.Type, From: event.ID.Date, Available: true}
	if _, err := s.Browse(t.Context(), browse); err != nil {
		t.Fatal(err)
	}

	logged := readLog(t, folder, "TORM0001")[0]
	for name, want := range map[string]any{
		"city": "TOR", "eventType": "seminar", "from": "2019-05-10", "until": nil, "available": true,
	} {
		if logged[name] != want {
			t.Errorf("the user log has %s %v, want %v", name, logged[name], want)
		}
	}
}
