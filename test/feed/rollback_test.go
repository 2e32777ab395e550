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
	"dems/node"
)

// whileStopped stops all nodes, calls a function for each, and starts them again.
func (s *site) whileStopped(each func(id cluster.NodeID) error) {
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

// restartFront replaces the site's front end.
func (s *site) restartFront() {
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
func (s *site) copyFolders() string {
	copies := s.t.TempDir()
	s.whileStopped(func(id cluster.NodeID) error {
		return os.CopyFS(filepath.Join(copies, string(id)), os.DirFS(s.Dir(id)))
	})
	s.restartFront()
	return copies
}

// putBack gives each node its folder of an earlier moment. The cluster keeps its ID.
func (s *site) putBack(copies string) {
	s.whileStopped(func(id cluster.NodeID) error {
		return cmp.Or(os.RemoveAll(s.Dir(id)), os.Rename(filepath.Join(copies, string(id)), s.Dir(id)))
	})
	s.restartFront()
}

// recover makes a new cluster from one copy.
func (s *site) recover(copies string) {
	var backup bytes.Buffer
	if _, err := node.Recover(s.t.Context(), filepath.Join(copies, "n1"), &backup); err != nil {
		s.t.Fatal(err)
	}

	s.whileStopped(func(id cluster.NodeID) error {
		if err := os.RemoveAll(s.Dir(id)); err != nil {
			return err
		}
		_, err := node.Restore(s.t.Context(), bytes.NewReader(backup.Bytes()), nil, s.Dir(id))
		return err
	})
	s.restartFront()
}

// book makes bookings, each in an entry of its own.
func (f *front) book(city string, count int) {
	for number := range count {
		f.do(seat(dems.BookEvent, user(fmt.Sprintf("%sC%04d", city, number)), toronto))
	}
}

func (s *site) trimAll() {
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
		if name == "a stream" && len(f.changes(auditor, query)) > 0 {
			event = stream.next()
		}
		found[name] = strings.Fields(event)[1]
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

// TestHistoryThatGoesBackIsGone lets the new history grow beyond the positions that consumers have.
func TestHistoryThatGoesBackIsGone(t *testing.T) {
	seal := func(s *site) { s.fill(later, 70) }
	sealAndBook := func(s *site) {
		s.fillUpToASeal()
		s.do(seat(dems.BookEvent, bert, toronto))
	}
	sealTwice := func(s *site) {
		seal(s)
		seal(s)
	}

	for name, test := range map[string]struct {
		lost, regained func(*site) // beside bookings, at the end of each history; may be nil
		isRecovered    bool
		losesAll       bool // also the changes that both histories have
	}{
		"open":                     {},
		"sealed in the lost one":   {lost: sealAndBook},
		"sealed in the new one":    {regained: seal},
		"sealed in both":           {lost: sealAndBook, regained: sealTwice},
		"at the end of a segment":  {lost: (*site).fillUpToASeal, regained: seal},
		"trimmed in the lost one":  {lost: (*site).trimAll},
		"trimmed in the new one":   {regained: (*site).trimAll, losesAll: true},
		"recovered from one place": {isRecovered: true},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, cluster.Level2, func(s *site) {
				s.do(adding(toronto, 500), seat(dems.BookEvent, anna, toronto))
				kept := s.bookmarks()
				copies := s.copyFolders()

				s.book("TOR", 5)
				if test.lost != nil {
					test.lost(s)
				}
				survivor := serve(s.t, s.Core("fe2")) // it runs on, with what it knows of the lost history
				lost := survivor.bookmarks()
				time.Sleep(time.Second) // its last question to the nodes is over

				if test.isRecovered {
					s.recover(copies)
				} else {
					s.putBack(copies)
				}
				s.book("OTW", 90)
				if test.regained != nil {
					test.regained(s)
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
			run(t, cluster.Level2, func(s *site) {
				s.do(adding(toronto, 500))
				survivor := serve(s.t, s.Core("fe2"))
				survivor.do(seat(dems.BookEvent, anna, toronto))
				copies := s.copyFolders()

				writer := s.front
				if hasWritten {
					writer = survivor
				}
				writer.book("OTW", 80)
				lost := survivor.bookmarks()

				s.putBack(copies)
				s.do(seat(dems.BookEvent, bert, toronto))
				time.Sleep(5 * time.Second)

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

func TestBookmarksLastWhileTheHistoryGrows(t *testing.T) {
	run(t, cluster.Level2, func(s *site) {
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
		s.do(adding(toronto, 5))
		s.try(seat(dems.CancelEvent, anna, toronto))
		step("after a refusal")
		s.fill(later, 70)
		step("after a seal")
		s.do(seat(dems.BookEvent, anna, toronto))
		step("in the next segment")

		all = all[len(all)-1:] // the others lose changes that they need
		s.trimAll()
		step("after a trim")
		s.do(seat(dems.BookEvent, bert, toronto))
		other = serve(s.t, s.RestartCore("fe2"))
		step("beyond the trim")
	})
}

func TestLostSegmentHoldsUpNobodyBeyondIt(t *testing.T) {
	run(t, cluster.Level2, func(s *site) {
		s.fillUpToASeal()
		bookmarks := s.bookmarks()

		for _, id := range s.IDs() {
			s.meddle(id, meddled{segment: func([]byte) ([]byte, error) { return nil, os.ErrNotExist }})
		}
		other := serve(s.t, s.Core("fe2"))
		other.refused(http.StatusServiceUnavailable, dems.Unavailable, auditor, "/v1/changes")
		other.expectStatus(http.StatusOK, "without the segment", bookmarks)

		header, _ := other.get(http.StatusOK, auditor, "/v1/export")
		s.expectStatus(http.StatusOK, "with the segment", map[string]string{"an export": header.Get("Dems-Bookmark")})
	})
}

// fillUpToASeal makes changes until the first segment is sealed and the next one is empty.
func (s *site) fillUpToASeal() {
	s.fill(later, 55)
	for !s.endsWithASeal() {
		s.fill(later, 1)
	}
}

// endsWithASeal reports whether the last change is in a sealed segment.
func (s *site) endsWithASeal() bool {
	s.WaitEqual()
	reply, err := s.Node("n1").HistorySince(s.t.Context(), cluster.HistoryRequest{})
	if err != nil {
		s.t.Fatal(err)
	}
	return len(reply.Sealed) > 0 && len(reply.Tail) == 0
}
