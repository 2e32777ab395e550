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
	"dems/cluster"
)

// TestReadsOfAStreamAreRecorded also has the front end order a read of its own, and restarts a node.
// Neither may add a record.
func TestReadsOfAStreamAreRecorded(t *testing.T) {
	for _, level := range []cluster.Level{cluster.Level1, cluster.Level2} {
		t.Run(fmt.Sprint("level ", level), func(t *testing.T) {
			run(t, level, func(s *site) {
				customer, _ := dems.ParseUserID("TORC0001")
				event, _ := dems.ParseEventID("TORM100531")
				read := dems.Command{
					Op: dems.GetBooking, By: customer, Customer: customer, Event: dems.EventKey{ID: event}, Time: time.Now(),
				}
				ctx := s.t.Context()

				replies, err := s.core.DoSome(ctx, []dems.Command{read, read})
				if err != nil || len(replies.Results) != 2 {
					s.t.Fatal(replies, err)
				}
				if reply, err := s.core.Do(ctx, read); err != nil || reply.Result.Code != dems.NotBooked {
					s.t.Fatal(reply, err)
				}

				time.Sleep(time.Second)
				s.StopNode("n1")
				s.StartNode("n1")
				s.WaitReady("n1")
				time.Sleep(time.Second)

				record := fmt.Appendf(nil, `"seq":%d,"op":"getBooking","by":"TORC0001"`, replies.Sequence)
				for _, id := range s.IDs() {
					s.Eventually(string(id)+" has the two records", func(context.Context) error {
						data, err := os.ReadFile(filepath.Join(s.Dir(id), "logs", "TOR.reads.log"))
						if bytes.Count(data, record) != 2 || bytes.Count(data, []byte("\n")) != 2 {
							return fmt.Errorf("%q, %v", data, err)
						}
						return nil
					})
				}
			})
		})
	}
}
