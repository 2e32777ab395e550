package reads

import (
	"testing"

	"dems"
)

func TestWhichReadsWaitForAnEarlierLine(t *testing.T) {
	alice, _ := dems.ParseUserID("TORC:alice")
	bob, _ := dems.ParseUserID("TORC:bob")
	booking := dems.Command{Op: dems.BookEvent, Customer: alice}

	for _, test := range []struct {
		earlier, read dems.Command
		waits         bool
	}{
		{booking, dems.Command{Op: dems.GetOrder, Customer: alice}, true},
		{booking, dems.Command{Op: dems.GetOrder, Customer: bob}, false},
		{booking, dems.Command{Op: dems.GetTicket}, true},
		{booking, dems.Command{Op: dems.GetEvent}, false},
		{dems.Command{Op: dems.AddEvent}, dems.Command{Op: dems.GetEvent}, true},
		{dems.Command{Op: dems.GetEvent}, dems.Command{Op: dems.GetEvent}, false},
	} {
		if got := writesFor(&test.earlier, &test.read); got != test.waits {
			t.Errorf("%s of %s after %s: %v", test.read.Op, test.read.Customer, test.earlier.Op, got)
		}
	}
}
