package domain

import (
	"errors"
	"strings"
	"testing"

	"dems"
)

func TestParseBrowse(t *testing.T) {
	toronto, montreal := dems.City{'T', 'O', 'R'}, dems.City{'M', 'T', 'L'}
	may := dems.Date{Year: 19, Month: 5, Day: 10}
	event := dems.EventKey{Type: dems.Seminar, ID: dems.EventID{City: montreal, Slot: dems.Evening, Date: may}}
	for _, test := range []struct {
		request dems.Request
		want    dems.Browse
		problem string // part of the error; "" if the request is valid
	}{
		{request: dems.Request{}, want: dems.Browse{Limit: dems.DefaultPage}},
		{
			request: dems.Request{City: " tor", EventType: "Trade Shows", From: "2019-05-10", Until: "2019-05-10",
				Available: "true", Limit: "1000", After: "seminar/MTLE100519"},
			want: dems.Browse{City: toronto, Type: dems.TradeShow, From: may, Until: may, Available: true, Limit: 1000, After: event},
		},
		{request: dems.Request{Available: "false", Limit: "1"}, want: dems.Browse{Limit: 1}},
		{request: dems.Request{City: "NYC"}, problem: "city must be"},
		{request: dems.Request{City: " "}, problem: "city must be"},
		{request: dems.Request{EventType: "party"}, problem: "event type must be"},
		{request: dems.Request{EventType: "party", City: "NYC"}, problem: "event type must be"},
		{request: dems.Request{From: "2019-02-29"}, problem: "from must be"}, // not a leap year
		{request: dems.Request{From: "1999-12-31"}, problem: "from must be"}, // dates range from 2000 to 2099
		{request: dems.Request{Until: "2100-01-01"}, problem: "until must be"},
		{request: dems.Request{Until: " "}, problem: "until must be"},
		{request: dems.Request{Available: "yes"}, problem: "available must be"},
		{request: dems.Request{Limit: "0"}, problem: "limit must be"},
		{request: dems.Request{Limit: "1001"}, problem: "limit must be"},     // dems.MaxPage is 1000
		{request: dems.Request{After: "seminar/"}, problem: "after must be"}, // it has to be TYPE/ID
		{request: dems.Request{After: "/MTLE100519"}, problem: "after must be"},
		{request: dems.Request{After: "7"}, problem: "after must be"},
	} {
		got, err := (&dems.Catalogue{Cities: dems.DefaultCities()}).ParseBrowse(test.request)
		if test.problem != "" {
			if _, coded := errors.AsType[*dems.Error](err); !coded || !strings.Contains(err.Error(), test.problem) {
				t.Errorf("%+v: %v, want %q", test.request, err, test.problem)
			}
		} else if err != nil || got != test.want {
			t.Errorf("%+v gives %+v, %v; want %+v", test.request, got, err, test.want)
		}
	}
}
