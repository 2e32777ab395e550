package domain

import (
	"strings"
	"testing"

	"dems"
	"dems/test/draw"
)

func TestRefusalsOfPlansPlacesAndScansNameTheirCause(t *testing.T) {
	const item = `[{"eventType":"seminar","eventID":"TORM100519",`

	for _, test := range []struct {
		op         dems.Op
		p          dems.Parameter
		text, want string
	}{
		{dems.PutPlan, dems.ParamPlanID, "TORM100519", "planID must be"},
		{dems.PutPlan, dems.ParamPlanID, "VAN:main", "one of the cluster's cities"},
		{dems.PutPlan, dems.ParamRows, `[]`, "rows must be a list"},
		// Seat 3 is listed twice.
		{dems.PutPlan, dems.ParamRows, `[{"row":"A","places":"1-3"},{"row":"A","places":"3"}]`, "/A/3"},
		{dems.PutPlan, dems.ParamRows, `[{"places":"1"},{"row":2,"places":"1"}]`, "Line 2 of rows: row must"},
		{dems.PutPlan, dems.ParamRows, `[{"seats":"1"}]`, `unknown field "seats"`},
		{dems.PutPlan, dems.ParamRows, `[{"places":"1","rank":-1}]`, "rank must be"},
		{dems.PutPlan, dems.ParamRows, `[{"places":"1","category":"a b"}]`, "category must be"},
		{dems.PutOrder, dems.ParamItems, item + `"places":["S/A/1"," S/A/1"]}]`, "a different seat number"},
		{dems.PutOrder, dems.ParamItems, item + `"places":["S/A/1"],"seats":2}]`, "for each seat"},
		{dems.PutOrder, dems.ParamItems, item + `"places":["S/A/1,S/A/2"]}]`, "places must be a list"},
		{dems.PutOrder, dems.ParamItems, item + `"apart":"yes"}]`, "apart must be"},
		{dems.PutOrder, dems.ParamItems, item + `"places":[]}]`, "places must be a list"},
		{dems.BookEvent, dems.ParamPlaces, `[]`, "places must be a list"},
		{dems.PutOrder, dems.ParamHoldSeconds, "1209601", "holdSeconds must be"}, // dems.MaxShopHoldSeconds + 1
		{dems.AddEvent, dems.ParamBlocked, `[7]`, "blocked must be"},
		// A scan needs exactly one of code, ticket and all, and the example request has a code.
		{dems.CheckIn, dems.ParamTicket, "812", "exactly one"},
		{dems.CheckOut, dems.ParamAll, "true", "exactly one"},
		{dems.CheckOut, dems.ParamCode, "", "exactly one"},
	} {
		request := draw.ExampleRequest(test.op)
		request.Give(test.p, test.text)

		_, err := draw.Cities.Parse(request)
		if dems.CodeOf(err) != dems.MalformedRequest || !strings.Contains(err.Error(), test.want) {
			t.Errorf("%s with %s %s: %v, want %q", test.op, test.p, test.text, err, test.want)
		}
	}
}

// Nodes of level 3 could not decode any of these.
func TestOlderOperationsNeedLevel4ForItsParameters(t *testing.T) {
	for _, test := range []struct {
		op   dems.Op
		p    dems.Parameter
		text string
	}{
		{dems.PutOrder, dems.ParamIfMatch, "7"},
		{dems.CancelOrder, dems.ParamIfNoneMatch, "*"},
		{dems.PutOrder, dems.ParamHoldSeconds, "3601"}, // level 3 has holds of up to an hour
		{dems.HoldSeat, dems.ParamSeconds, "1209600"},  // two weeks, the maximum
		{dems.PutOrder, dems.ParamItems, `[{"eventType":"seminar","eventID":"TORM100519","apart":true}]`},
		{dems.BookEvent, dems.ParamPlaces, "A/1"},
		{dems.JoinWaitlist, dems.ParamApart, "true"},
		{dems.CheckIn, dems.ParamTicket, "812"},
	} {
		plain, request := draw.Example(t, test.op), draw.ExampleRequest(test.op)
		request.Code = "" // a check-in cannot have both a code and a ticket number
		request.Give(test.p, test.text)

		if command := mustParse(t, request); command.Level() != 4 || plain.Level() > 3 {
			t.Errorf("%s needs level %d with %s, and %d without", test.op, command.Level(), test.p, plain.Level())
		}
	}
}

func TestTypedCodeMayHaveDigitsForLetters(t *testing.T) {
	const printed = "OIBAGBAFAYDQQCIKBMGA2DQPCA"
	if got := dems.ScannedCode("01" + printed[2:]); got.String() != printed { // 0 and 1 are read as O and I
		t.Errorf("read as %s", got)
	}
}

func FuzzPlaceList(f *testing.F) {
	f.Add(`["Stalls/A/7"," B / 1-4 "]`)
	f.Add("7,\n[東]/\"/1")

	f.Fuzz(func(t *testing.T, text string) {
		list, ok := dems.ParsePlaceList(text)
		if !ok {
			return
		}

		var again dems.PlaceList
		encoded, _ := list.MarshalJSON()
		if err := again.UnmarshalJSON(encoded); err != nil || again != list || !list.Valid() {
			t.Errorf("%q is written as %s, and read as %q: %v", list, encoded, again, err)
		}
	})
}
