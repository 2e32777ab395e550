package feed

import (
	"net/http"
	"testing"

	"dems"
	"dems/cluster"
)

func TestFeedSaysWhichChangeIsTheFirstSinceTheRaise(t *testing.T) {
	event := seminar("TORM100531")
	book := func(customer string) dems.Command { return byCustomer(dems.BookEvent, user(customer), event) }

	runFrom(t, oldData(cluster.Floor, addEvent(event, 9)), func(s *scenario) {
		expect := func(when, want string) {
			s.t.Helper()
			header, _ := s.get(http.StatusOK, auditor, "/v1/changes?after=now")
			if got := header.Get("Dems-Checked-From"); got != want {
				s.t.Errorf("%s, Dems-Checked-From is %q, want %q", when, got, want)
			}
		}

		s.do(book("TORC0001"))
		expect("before the raise", "")

		s.change(cluster.Change{Kind: cluster.Raise, Level: cluster.MaxLevel})
		s.do(book("TORC0002"), book("TORC0003"))
		first := s.changes(auditor, "customerID=TORC0002")[0].ID.String()
		expect("after the raise", first)

		s.recover(s.copyFolders())
		expect("after a restore", first)
	})
}
