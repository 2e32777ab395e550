package feed

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"dems"
)

// Every node must record each read exactly once in the city's read log: two from a batch stream (DoSome), and one sent
// through Do. A restart must not record them again.
func TestReadsOfAStreamAreRecorded(t *testing.T) {
	run(t, func(s *scenario) {
		customer, _ := dems.ParseUserID("TORC0001")
		event, _ := dems.ParseEventID("TORM100531")
		read := dems.Command{
			Op: dems.GetBooking, By: customer, Customer: customer, Event: dems.EventKey{ID: event}, Time: time.Now(),
		}
		ctx := s.t.Context()
		time.Sleep(time.Second) // all servers have registered, so the nodes answer at the same index

		replies, err := s.core.DoSome(ctx, []dems.Command{read, read})
		if err != nil || len(replies.Results) != 2 {
			s.t.Fatal(replies, err)
		}
		if reply, err := s.core.Do(ctx, read); err != nil || reply.Result.Code != dems.NotBooked {
			s.t.Fatal(reply, err)
		}

		time.Sleep(time.Second) // the records are written in the background
		s.StopNode("n1")
		s.StartNode("n1")
		s.WaitReady("n1")
		time.Sleep(time.Second) // time for any duplicates to appear

		record := fmt.Appendf(nil, `"seq":%d,"op":"getBooking","by":"TORC0001"`, replies.Sequence)
		for _, id := range s.IDs() {
			s.Eventually(string(id)+" has the three records", func(context.Context) error {
				data, err := os.ReadFile(filepath.Join(s.Dir(id), "logs", "TOR.reads.log"))
				if bytes.Count(data, record) != 3 || bytes.Count(data, []byte("\n")) != 3 {
					return fmt.Errorf("%q, %v", data, err)
				}
				return nil
			})
		}
	})
}
