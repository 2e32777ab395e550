package feed

import (
	"bufio"
	"bytes"
	"cmp"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dems"
	"dems/cluster"
	"dems/node/offline"
)

// whileStopped stops all nodes, calls a function for each, and starts them again.
func (s *scenario) whileStopped(each func(id cluster.NodeID) error) {
	s.t.Helper()
	s.WaitEqual()
	for _, id := range s.IDs() {
		s.StopNode(id)
	}
	for _, id := range s.IDs() {
		if err := each(id); err != nil {
			s.t.Fatal(err)
		}
	}

	for _, id := range s.IDs() {
		s.StartNode(id)
	}
	s.WaitLeader()
}

// restartFront replaces the front end fe1.
func (s *scenario) restartFront() {
	s.front = serve(s.t, s.RestartCore("fe1"))
	s.awaitFeed()
}

// awaitFeed waits until a front end reaches the nodes.
func (f *front) awaitFeed() {
	for range 20 {
		response := f.open(auditor, "/v1/changes?after=now")
		response.Body.Close()
		if response.StatusCode == http.StatusOK {
			return
		}
		time.Sleep(time.Second)
	}
	f.t.Fatal("the front end serves no changes")
}

// copyFolders returns a folder with a copy of each node's.
func (s *scenario) copyFolders() string {
	copies := s.t.TempDir()
	s.whileStopped(func(id cluster.NodeID) error {
		return os.CopyFS(filepath.Join(copies, string(id)), os.DirFS(s.Dir(id)))
	})
	s.restartFront()
	return copies
}

// rollBack rolls every node back to its directory in copies. The cluster keeps its ID.
func (s *scenario) rollBack(copies string) {
	s.whileStopped(func(id cluster.NodeID) error {
		return cmp.Or(os.RemoveAll(s.Dir(id)), os.Rename(filepath.Join(copies, string(id)), s.Dir(id)))
	})
	s.restartFront()
}

// recover restores all nodes from a backup of n1's directory in copies. The cluster gets a new ID.
func (s *scenario) recover(copies string) {
	var backup bytes.Buffer
	if _, err := offline.Recover(s.t.Context(), filepath.Join(copies, "n1"), 0, &backup); err != nil {
		s.t.Fatal(err)
	}

	s.whileStopped(func(id cluster.NodeID) error {
		if err := os.RemoveAll(s.Dir(id)); err != nil {
			return err
		}
		_, err := offline.Restore(s.t.Context(), bytes.NewReader(backup.Bytes()), nil, s.Dir(id))
		return err
	})
	s.restartFront()
}

// book books toronto for count customers of city, each in its own log entry.
func (f *front) book(city string, count int) {
	for number := range count {
		f.do(byCustomer(dems.BookEvent, user(fmt.Sprintf("%sC%04d", city, number)), toronto))
	}
}

// trimAll trims the whole history, after letting it become older than the time of the trim.
func (s *scenario) trimAll() {
	time.Sleep(2 * time.Second)
	s.change(cluster.Change{Kind: cluster.TrimHistory, Before: time.Now().Add(-time.Second)})
}

// bookmarks returns what each kind of consumer stores when it has all changes.
func (f *front) bookmarks() map[string]string {
	f.t.Helper()
	found := map[string]string{}
	for name, target := range map[string]string{
		"a page": "/v1/changes?limit=10000", "a filtered page": "/v1/changes?eventType=conference",
		"a page from now": "/v1/changes?after=now", "an export": "/v1/export",
	} {
		header, _ := f.get(http.StatusOK, auditor, target)
		found[name] = cmp.Or(header.Get("Dems-Bookmark"), header.Get("Dems-Position"))
	}

	for name, query := range map[string]string{"a stream": "last=1", "a stream from now": "after=now"} {
		response := f.open(auditor, "/v1/changes?"+query, "Accept", "text/event-stream")
		defer response.Body.Close() // without consumers, the front end learns nothing more

		stream := stream{bufio.NewReader(response.Body)}
		stream.expect(f.t, ": open")
		event := stream.next()
		// The first event has only the starting position. The last change follows, if there is one.
		if name == "a stream" && len(f.changes(auditor, query)) > 0 {
			event = stream.next()
		}
		found[name] = strings.Fields(event)[1] // the event begins with "id: BOOKMARK"
	}
	return found
}

// expectStatus checks the answer to each bookmark, as the position of a page and as the last ID of a stream.
func (f *front) expectStatus(status int, when string, bookmarks map[string]string) {
	f.t.Helper()
	for name, bookmark := range bookmarks {
		page := f.open(auditor, "/v1/changes?after="+bookmark)
		page.Body.Close()
		stream := f.open(auditor, "/v1/changes?after=now", "Accept", "text/event-stream", "Last-Event-ID", bookmark)
		stream.Body.Close()

		if page.StatusCode != status || stream.StatusCode != status {
			f.t.Errorf("%s, %s of %s gets %d and %d, want %d", when, bookmark, name, page.StatusCode,
				stream.StatusCode, status)
		}
	}
}

// All nodes are rolled back, and the new history grows beyond the positions that consumers had in the lost one.
// Bookmarks from the lost part must get 410 Gone, and earlier ones must still work. The cases vary the state of the
// segment that a bookmark points into.
func TestHistoryThatGoesBackIsGone(t *testing.T) {
	seal := func(s *scenario) { s.addLargeChanges(torontoAfternoon, overOneSegment) }
	sealAndBook := func(s *scenario) {
		s.fillUpToASeal()
		s.do(byCustomer(dems.BookEvent, bert, toronto))
	}
	sealTwice := func(s *scenario) {
		seal(s)
		seal(s)
	}

	for name, test := range map[string]struct {
		endLost, endNew func(*scenario) // the last step of the lost history, and of the new one; may be nil
		isRecovered     bool            // restore from a backup, instead of rolling back
		losesAll        bool            // even the bookmarks from before the copy become invalid
	}{
		"open":                     {},
		"sealed in the lost one":   {endLost: sealAndBook},
		"sealed in the new one":    {endNew: seal},
		"sealed in both":           {endLost: sealAndBook, endNew: sealTwice},
		"at the end of a segment":  {endLost: (*scenario).fillUpToASeal, endNew: seal},
		"trimmed in the lost one":  {endLost: (*scenario).trimAll},
		"trimmed in the new one":   {endNew: (*scenario).trimAll, losesAll: true},
		"recovered from one place": {isRecovered: true},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, func(s *scenario) {
				s.do(addEvent(toronto, 500), byCustomer(dems.BookEvent, anna, toronto))
				kept := s.bookmarks()
				copies := s.copyFolders()

				s.book("TOR", 5)
				if test.endLost != nil {
					test.endLost(s)
				}
				survivor := serve(s.t, s.Core("fe2")) // it runs on, with what it knows of the lost history
				lost := survivor.bookmarks()
				time.Sleep(time.Second) // its last question to the nodes is over

				if test.isRecovered {
					s.recover(copies)
				} else {
					s.rollBack(copies)
				}
				s.book("OTW", 90) // more entries than the lost history has in any case
				if test.endNew != nil {
					test.endNew(s)
				}

				s.expectStatus(http.StatusGone, "afterwards", lost)
				if test.isRecovered {
					s.expectStatus(http.StatusGone, "in another cluster", kept)
					return
				}
				if !test.losesAll {
					s.expectStatus(http.StatusOK, "before the histories part", kept)
				}

				survivor.awaitFeed()
				survivor.expectStatus(http.StatusGone, "at a front end that ran on", lost)
				_, want := s.get(http.StatusOK, auditor, "/v1/changes")
				if _, got := survivor.get(http.StatusOK, auditor, "/v1/changes"); !bytes.Equal(got, want) {
					s.t.Errorf("a front end that ran on has %d bytes of changes, want %d", len(got), len(want))
				}
			})
		})
	}
}

// TestFrontEndOutlivesAHistoryThatStaysShorter puts the folders back, and adds hardly anything. One front end has
// acknowledged the lost bookings, and the other has only read them.
func TestFrontEndOutlivesAHistoryThatStaysShorter(t *testing.T) {
	for _, hasWritten := range []bool{true, false} {
		t.Run(fmt.Sprint("has written: ", hasWritten), func(t *testing.T) {
			run(t, func(s *scenario) {
				s.do(addEvent(toronto, 500))
				survivor := serve(s.t, s.Core("fe2"))
				survivor.do(byCustomer(dems.BookEvent, anna, toronto))
				copies := s.copyFolders()

				writer := s.front
				if hasWritten {
					writer = survivor
				}
				writer.book("OTW", 80) // far more entries than the new history will have
				lost := survivor.bookmarks()

				s.rollBack(copies)
				s.do(byCustomer(dems.BookEvent, bert, toronto))
				time.Sleep(5 * time.Second) // the front end notices the rollback
				survivor.expectRollbackAlarm(true, "at a front end that ran on")

				survivor.expectStatus(http.StatusGone, "at a front end that ran on", lost)
				for _, target := range []string{"/v1/changes", "/v1/export"} {
					_, want := s.get(http.StatusOK, auditor, target)
					if _, got := survivor.get(http.StatusOK, auditor, target); !bytes.Equal(got, want) {
						s.t.Errorf("%s at a front end that ran on:\n%s\nwant:\n%s", target, got, want)
					}
				}
			})
		})
	}
}

// expectRollbackAlarm checks whether the cluster status has the problem rolled_back.
func (f *front) expectRollbackAlarm(want bool, when string) {
	f.t.Helper()
	if _, status := f.get(http.StatusOK, auditor, "/v1/cluster"); bytes.Contains(status, []byte(`"rolled_back"`)) != want {
		f.t.Errorf("%s: the status is %s, want rolled_back: %t", when, status, want)
	}
}

// The front end is restarted with the nodes, so only its consumers know of the lost changes.
func TestBookmarkFromALostHistoryRaisesTheAlarm(t *testing.T) {
	run(t, func(s *scenario) {
		s.do(addEvent(toronto, 500))
		copies := s.copyFolders()
		s.book("TOR", 20)
		lost := s.bookmarks()["a page"]
		position, _, _ := strings.Cut(lost, "-")
		s.rollBack(copies)

		s.get(http.StatusGone, anna.String(), "/v1/changes?after="+lost)
		s.get(http.StatusGone, auditor, "/v1/changes?after="+position)
		s.get(http.StatusGone, auditor, "/v1/changes?after="+position+"-00000000")
		s.expectRollbackAlarm(false, "after a customer's bookmark, a mere position, and another cluster's bookmark")

		s.get(http.StatusGone, auditor, "/v1/changes?after="+lost)
		s.expectRollbackAlarm(true, "while the new history is shorter")

		s.restartFront()
		s.book("OTW", 40)
		s.expectRollbackAlarm(false, "after a restart")
		s.get(http.StatusGone, auditor, "/v1/changes?after="+lost)
		s.expectRollbackAlarm(true, "when the new history is longer")
	})
}

func TestBookmarksLastWhileTheHistoryGrows(t *testing.T) {
	run(t, func(s *scenario) {
		other := serve(s.t, s.Core("fe2"))
		var all []map[string]string
		step := func(when string) {
			all = append(all, s.bookmarks())
			for _, bookmarks := range all {
				s.expectStatus(http.StatusOK, when, bookmarks)
				other.expectStatus(http.StatusOK, when+", elsewhere", bookmarks)
			}
		}

		step("without changes")
		s.do(addEvent(toronto, 5))
		s.try(byCustomer(dems.CancelEvent, anna, toronto))
		step("after a refusal")
		s.addLargeChanges(torontoAfternoon, overOneSegment)
		step("after a seal")
		s.do(byCustomer(dems.BookEvent, anna, toronto))
		step("in the next segment")

		all = all[len(all)-1:] // the trim invalidates all but the newest bookmarks
		s.trimAll()
		step("after a trim")
		s.do(byCustomer(dems.BookEvent, bert, toronto))
		other = serve(s.t, s.RestartCore("fe2"))
		step("beyond the trim")
	})
}

func TestLostSegmentHoldsUpNobodyBeyondIt(t *testing.T) {
	run(t, func(s *scenario) {
		s.fillUpToASeal()
		bookmarks := s.bookmarks()

		for _, id := range s.IDs() {
			s.alterNode(id, alteredNode{segment: func([]byte) ([]byte, error) { return nil, os.ErrNotExist }})
		}
		other := serve(s.t, s.Core("fe2"))
		other.expectError(http.StatusServiceUnavailable, dems.Unavailable, auditor, "/v1/changes")
		other.expectStatus(http.StatusOK, "without the segment", bookmarks)

		header, _ := other.get(http.StatusOK, auditor, "/v1/export")
		s.expectStatus(http.StatusOK, "with the segment", map[string]string{"an export": header.Get("Dems-Bookmark")})
	})
}

// fillUpToASeal makes changes until the first segment is sealed and the next one is empty.
func (s *scenario) fillUpToASeal() {
	s.addLargeChanges(torontoAfternoon, underOneSegment) // most of them at once, with room for earlier changes
	for !s.endsWithASeal() {
		s.addLargeChanges(torontoAfternoon, 1)
	}
}

// endsWithASeal reports whether the last change is in a sealed segment.
func (s *scenario) endsWithASeal() bool {
	s.WaitEqual()
	reply, err := s.Node("n1").HistorySince(s.t.Context(), cluster.HistoryRequest{})
	if err != nil {
		s.t.Fatal(err)
	}
	return len(reply.Sealed) > 0 && len(reply.Tail) == 0
}

// A restore also lowers the indexes, but the operator has chosen it.
func TestRestoreRaisesNoAlarm(t *testing.T) {
	run(t, func(s *scenario) {
		s.do(addEvent(toronto, 500))
		survivor := serve(s.t, s.Core("fe2"))
		copies := s.copyFolders()
		survivor.book("OTW", 80)
		old := survivor.bookmarks()

		s.recover(copies)
		s.do(byCustomer(dems.BookEvent, bert, toronto))
		time.Sleep(time.Minute)
		s.expectStatus(http.StatusGone, "after the restore", old)
		s.expectRollbackAlarm(false, "after bookmarks from before the restore, beside a front end that ran on")
	})
}
