package lifecycle

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"dems"
	"dems/backup"
	"dems/cluster"
	"dems/internal/stored/backupname"
	"dems/internal/stored/logfile"
	"dems/internal/stored/pointintime"
	"dems/node"
	"dems/test/internal/story"
)

// vault holds the backups and the log archive of a site.
type vault struct {
	*site
	request pointintime.Request
	after   uint64 // the last entry that was saved
}

func newVault(s *site) *vault {
	return &vault{site: s, request: pointintime.Request{Backups: s.t.TempDir(), Log: s.t.TempDir()}}
}

func (v *vault) saveBackup() (path string) {
	time.Sleep(time.Second) // so the name is new
	path = filepath.Join(v.request.Backups, backupname.Of(time.Now(), v.core.Status(v.t.Context()).ID))
	v.must(os.WriteFile(path, v.save(), 0o600))
	return path
}

// saveLog saves all new entries in one file.
func (v *vault) saveLog() (path string) {
	v.t.Helper()
	time.Sleep(time.Second)
	var file logfile.Range
	for {
		next, err := v.core.ReadLog(v.t.Context(), v.after)
		if err != nil || v.after != 0 && next.After != v.after {
			v.t.Fatalf("after %d: %+v, %v", v.after, next, err)
		}
		if next.IsEmpty() {
			return v.write(&file)
		}
		file.Extend(&next.Range)
		v.after = next.Last
	}
}

func (v *vault) write(file *logfile.Range) (path string) {
	name, pieces := file.Encode()
	path = filepath.Join(v.request.Log, name.String())
	v.must(os.WriteFile(path, slices.Concat(pieces...), 0o600))
	return path
}

func (v *vault) changeDigest(path string) error {
	file, err := logfile.Read(path)
	v.must(err)
	file.State[0]++
	v.write(file)
	return os.Remove(path)
}

// sale books a seat, and saves the log.
func (v *vault) sale() (path string) {
	v.book(v.core)
	return v.saveLog()
}

func (v *vault) try(cut pointintime.Cut, to io.Writer) (node.Recovered, pointintime.Details, error) {
	request := v.request
	request.Before = cut
	return node.RecoverFrom(v.t.Context(), request, to)
}

func (v *vault) expectBookings(cut pointintime.Cut, want int) pointintime.Details {
	v.t.Helper()
	got, details, err := v.try(cut, io.Discard)
	if err != nil || got.Bookings != want {
		v.t.Fatalf("%d bookings, %+v, %v, want %d", got.Bookings, details, err, want)
	}
	return details
}

// expectLive checks that the recovered backup has the state and the whole history of a new backup.
func (v *vault) expectLive() backup.Contents {
	v.t.Helper()
	want := v.inspect(v.save())
	v.saveLog()
	var recovered bytes.Buffer
	_, _, err := v.try(pointintime.Cut{Index: want.Head.ID.Index + 1}, &recovered)
	v.must(err)

	got := v.inspect(recovered.Bytes())
	if got.Head.ID != want.Head.ID || !got.Coverage.IsWhole() {
		v.t.Fatalf("%v with %+v, want %v", got.Head.ID, got.Coverage, want.Head.ID)
	}
	return got
}

// histories returns the names that the error of a recovery lists.
func (v *vault) histories(want int) (names []string) {
	v.t.Helper()
	_, _, err := v.try(everything, io.Discard)
	for _, match := range regexp.MustCompile(`--history (\S+)`).FindAllStringSubmatch(fmt.Sprint(err), -1) {
		names = append(names, match[1])
	}
	if len(names) != want {
		v.t.Fatalf("%v, want %d histories", err, want)
	}
	return names
}

var everything pointintime.Cut

func cutAt(moment time.Time) pointintime.Cut {
	return pointintime.Cut{Time: func(*time.Location) time.Time { return moment }}
}

func keepingTheLog(config *node.Config) { config.TrailingLogs = 1 << 20 }

func TestArchiveFollowsTheLifeOfACluster(t *testing.T) {
	configure := func(config *node.Config) {
		aheadAtLevel1(config)
		keepingTheLog(config)
	}
	run(t, 1, configure, func(s *site) {
		if _, err := s.core.ReadLog(s.t.Context(), 0); dems.CodeOf(err) != dems.UpgradeRequired {
			s.t.Errorf("at level 1: %v", err)
		}
		v := newVault(s)
		v.saveBackup()
		s.change(cluster.Change{Kind: cluster.Raise, Level: cluster.Level2})
		s.age(1)
		v.saveBackup()

		s.change(cluster.Change{Kind: cluster.Raise, Level: cluster.MaxLevel})
		s.add("n2")
		s.age(3)
		got := v.expectLive()
		if got.Level != cluster.MaxLevel || got.Coverage.Segments < 3 || len(backup.Level1Logs(&got.History)) == 0 {
			s.t.Errorf("level %d, with %+v", got.Level, got.History)
		}

		s.change(cluster.Change{Kind: cluster.TrimHistory, Before: day(1).Add(time.Hour)})
		if trimmed := v.expectLive(); trimmed.Coverage.Segments >= got.Coverage.Segments {
			s.t.Errorf("nothing was trimmed: %+v", trimmed.Coverage)
		}
	})
}

func TestArchiveKeepsARefusal(t *testing.T) {
	story.Run(t, func(t *testing.T) {
		c := sellLastSeat(t, 3)
		v := newVault(&site{Cluster: c.Cluster, t: t, core: c.core})
		v.saveBackup()
		c.plant(everyTime, c.IDs()...)
		c.expectSoldToY()
		v.expectLive()
	})
}

func TestArchiveOutvotesALiar(t *testing.T) {
	run(t, 3, keepingTheLog, func(s *site) {
		v := newVault(s)
		v.saveBackup()
		s.book(s.core)
		s.Inject("n2", cluster.WrongResults)
		for range s.IDs() {
			got, err := s.core.ReadLog(s.t.Context(), 0)
			if err != nil || got.Agreeing != 2 {
				s.t.Fatalf("%+v, %v, want 2 votes", got, err)
			}
			v.write(&got.Range)
		}
		v.expectBookings(everything, 1)
	})
}

func TestNodesKeepNoLogForTheArchive(t *testing.T) {
	run(t, 3, nil, func(s *site) {
		v := newVault(s)
		v.saveLog()
		s.age(0)
		applied := s.Status("n1").Applied
		got, err := s.core.ReadLog(s.t.Context(), v.after)
		if err != nil || !got.IsEmpty() || got.After != applied || s.Status("n1").Applied != applied {
			s.t.Errorf("%+v, %v, want nothing after %d", got, err, applied)
		}
	})
}

func TestArchiveWithABadFile(t *testing.T) {
	for name, damage := range map[string]func(v *vault, path string) error{
		"missing":    func(_ *vault, path string) error { return os.Remove(path) },
		"checksum":   func(_ *vault, path string) error { return flip(path) },
		"incomplete": func(_ *vault, path string) error { return os.Truncate(path, 70) },
		"too large":  func(_ *vault, path string) error { return os.Truncate(path, 1<<32) },
		"digest":     (*vault).changeDigest,
	} {
		t.Run(name, func(t *testing.T) {
			run(t, 1, keepingTheLog, func(s *site) {
				v := newVault(s)
				v.saveBackup()
				time.Sleep(time.Second)
				v.sale()
				s.must(damage(v, v.sale()))
				v.sale()

				_, _, err := v.try(everything, io.Discard)
				obstacle, found := errors.AsType[*node.Obstacle](err)
				cause := strings.ReplaceAll(fmt.Sprint(err), v.request.Log, "")
				if !found || !strings.Contains(cause, name) || !strings.Contains(cause, logfile.Extension) || len(obstacle.LeftOut) != 2 {
					s.t.Fatalf("%v, %#v", err, obstacle)
				}
				v.expectBookings(pointintime.Cut{Index: obstacle.Before}, 1)

				later := v.saveBackup()
				v.sale()
				v.request.FindSpans = true
				got := v.expectBookings(everything, 4)
				if got.Base != later || len(got.Findings) == 0 || len(got.Spans) != 2 || got.Spans[0].Last != obstacle.Before-1 {
					s.t.Fatalf("%+v, want two spans, and a replay from %s", got, later)
				}
				v.expectBookings(cutAt(got.Spans[0].From.Add(time.Millisecond)), 0)
			})
		})
	}
}

func TestArchiveAdvisesTheLatestCutThatWorks(t *testing.T) {
	run(t, 1, keepingTheLog, func(s *site) {
		v := newVault(s)
		v.saveBackup()
		s.must(os.Remove(v.sale()))
		v.saveBackup()
		s.must(v.changeDigest(v.sale()))

		_, _, err := v.try(everything, io.Discard)
		obstacle, found := errors.AsType[*node.Obstacle](err)
		if !found {
			s.t.Fatal(err)
		}
		v.expectBookings(pointintime.Cut{Index: obstacle.Before}, 1)
	})
}

func TestArchiveThatEndsTooEarly(t *testing.T) {
	run(t, 1, keepingTheLog, func(s *site) {
		v := newVault(s)
		expectAdvice := func(cut pointintime.Cut, bookings int) {
			_, _, err := v.try(cut, io.Discard)
			obstacle, found := errors.AsType[*node.Obstacle](err)
			if !found {
				s.t.Fatalf("%+v: %v, want an obstacle", cut, err)
			}
			v.expectBookings(pointintime.Cut{Index: obstacle.Before}, bookings)
		}

		v.saveBackup()
		expectAdvice(everything, 0)
		v.sale()
		expectAdvice(pointintime.Cut{Index: v.after + 2}, 1)
		if got := v.expectBookings(cutAt(day(1)), 1); len(got.Findings) != 1 {
			s.t.Errorf("%q, want a warning about the time", got.Findings)
		}
	})
}

func TestArchiveWithABadEnd(t *testing.T) {
	run(t, 1, keepingTheLog, func(s *site) {
		v := newVault(s)
		older := filepath.Join(v.request.Backups, "tonight")
		s.must(os.Rename(v.saveBackup(), older))
		v.sale()
		s.must(flip(v.saveBackup()))
		v.sale()
		last := v.sale()

		s.must(flip(last))
		if _, _, err := v.try(everything, io.Discard); !strings.Contains(fmt.Sprint(err), last) {
			s.t.Errorf("%v, want an error about %s", err, last)
		}
		s.must(os.Truncate(last, 70))
		if got := v.expectBookings(everything, 2); got.Base != older || len(got.Findings) != 2 {
			s.t.Errorf("%+v, want a replay from %s, and findings about two files", got, older)
		}

		s.book(s.core)
		v.saveBackup()
		v.expectBookings(everything, 4)
	})
}

func TestArchiveOfARestoredCluster(t *testing.T) {
	run(t, 3, keepingTheLog, func(s *site) {
		v := newVault(s)
		saved, err := os.ReadFile(v.saveBackup())
		s.must(err)
		v.sale()
		v.sale()
		v.after = 0 // a second server saves the same entries in other files
		v.sale()
		v.expectBookings(everything, 3)

		s.booked = 0
		v.site, v.after = s.restore(saved, 3), 0
		v.saveLog()
		for i, name := range v.histories(2) {
			v.request.History = strings.ToUpper(name[:8])
			v.expectBookings(everything, []int{3, 1}[i])
		}
	})
}

func TestArchiveOfARolledBackServer(t *testing.T) {
	run(t, 1, keepingTheLog, func(s *site) {
		v := newVault(s)
		v.saveBackup()
		v.sale()
		disk := s.Copy("earlier")
		for range 8 {
			v.saveBackup()
			v.sale()
		}
		s.book(s.core)
		v.saveBackup()

		s.StopCore("fe1")
		s.StopNode("n1")
		s.must(errors.Join(os.RemoveAll(s.Dir("n1")), os.Rename(disk.Dir("n1"), s.Dir("n1"))))
		s.StartNode("n1")
		s.core, s.booked, v.after = s.RestartCore("fe1"), 1, 0
		s.awaitHealth()
		v.sale()
		// Neither this backup nor the last one before the rollback is in a log, so nothing shows where they belong.
		s.book(s.core)
		v.saveBackup()

		var bookings []int
		for _, v.request.History = range v.histories(4) {
			got, _, err := v.try(everything, io.Discard)
			s.must(err)
			bookings = append(bookings, got.Bookings)
		}
		if slices.Sort(bookings); !slices.Equal(bookings, []int{2, 3, 9, 10}) {
			s.t.Errorf("the histories have %v bookings, want 2, 3, 9 and 10", bookings)
		}
	})
}

func TestRecoverBeforeATime(t *testing.T) {
	run(t, 1, keepingTheLog, func(s *site) {
		v := newVault(s)
		v.saveBackup()
		v.sale()
		time.Sleep(time.Minute)
		v.sale()
		v.saveBackup()
		v.sale()

		// Virtual time begins at 19:00 in Toronto.
		local := pointintime.Cut{Time: func(zone *time.Location) time.Time { return time.Date(1999, 12, 31, 19, 1, 0, 0, zone) }}
		bothSources := func(check func()) {
			s.StopNode("n1")
			for _, v.request.DataDir = range []string{s.Dir("n1"), ""} {
				check()
			}
			s.StartNode("n1")
			s.awaitHealth()
		}
		bothSources(func() {
			if got := v.expectBookings(local, 1); got.Moment.Location().String() != dems.DefaultZone {
				s.t.Errorf("the moment is %v", got.Moment)
			}
			v.expectBookings(cutAt(day(1)), 3)
		})

		s.change(cluster.Change{Kind: cluster.PutZone, City: dems.NamedCity{City: event.ID.City}, Zone: "Europe/Paris"})
		s.age(0)
		s.age(0)
		v.saveLog()
		bothSources(func() {
			if _, _, err := v.try(local, io.Discard); !errors.Is(err, pointintime.ErrNoZone) {
				s.t.Errorf("with two zones: %v", err)
			}
			if got, _, err := v.try(cutAt(day(-1)), io.Discard); err == nil {
				s.t.Errorf("before the cluster existed: %+v", got)
			}
		})
	})
}
