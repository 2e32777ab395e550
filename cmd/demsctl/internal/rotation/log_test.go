package rotation

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"dems/cluster"
	"dems/internal/stored/logfile"
)

const hourBytes = 50 * mebibyte

// loggingServer also has a log archive on its disk, in which every hour takes hourBytes.
type loggingServer struct {
	*server
	log *Log
}

func withLog(t *testing.T, test func(s *loggingServer)) {
	synctest.Test(t, func(t *testing.T) {
		s := &loggingServer{server: newServer(t, 1)}
		s.log = &Log{Dir: t.TempDir(), Backups: s.dir, Shortened: func(string) {}, space: func(string) space {
			disk := s.space("")
			disk.free -= min(disk.free, uint64(len(s.hours()))*hourBytes)
			return disk
		}}
		time.Sleep(47 * time.Minute)
		test(s)
	})
}

func (s *loggingServer) hours() []string {
	hours, _ := logfile.Hours(s.log.Dir)
	return hours
}

// pass lets hours pass, with a log file in each.
func (s *loggingServer) pass(hours int, withBackups bool) {
	for range hours {
		time.Sleep(time.Hour)
		dir := filepath.Join(s.log.Dir, logfile.HourOf(time.Now()))
		path := filepath.Join(dir, logfile.Name{Cluster: s.status.ID}.String())
		err := errors.Join(os.Mkdir(dir, 0o700), os.WriteFile(path, nil, 0o600), s.log.Prune(s.status.ID))
		if withBackups {
			err = errors.Join(err, (&Rotation{Source: s, Dir: s.dir, LogDir: s.log.Dir, space: s.log.space}).Run(s.t.Context()))
		}
		if err != nil {
			s.t.Fatal(err)
		}
	}
}

func (s *loggingServer) leave(free uint64) { s.others += s.log.measure().free - free }

func TestLogCoversTheLast48Hours(t *testing.T) {
	for name, haveBackups := range map[string]bool{"backups fail": false, "backups work": true} {
		withLog(t, func(s *loggingServer) {
			s.pass(76, true)
			for range 80 {
				s.pass(1, haveBackups)
				backups, _ := list(s.dir, time.Now())
				base := newestBefore(backups, time.Now().Add(-48*time.Hour))
				if hours := s.hours(); hours[0] > logfile.HourOf(base.at) || len(hours) > 81 {
					s.t.Fatalf("%s: %d hours from %s, and the backup is of %v", name, len(hours), hours[0], base.at)
				}
			}
		})
	}
}

func TestLogThatNoKnownBackupCoversStays(t *testing.T) {
	for name, backups := range map[string]string{"no directory": "", "an empty directory": t.TempDir()} {
		withLog(t, func(s *loggingServer) {
			s.log.Backups = backups
			if s.pass(5*24, false); len(s.hours()) != 5*24 {
				s.t.Errorf("with %s, %d hours of five days are kept", name, len(s.hours()))
			}
		})
	}
}

func TestLogFromBeforeARestoreStays(t *testing.T) {
	withLog(t, func(s *loggingServer) {
		s.pass(2, false)
		before := s.hours()
		s.status.ID = cluster.ID{2}
		s.pass(80, true)
		if hours := s.hours(); !slices.Equal(hours[:2], before) || len(hours) != 2+75 {
			s.t.Errorf("%d hours are kept: %q", len(hours), hours)
		}
	})
}

func TestLogGoesBeforeAnyBackup(t *testing.T) {
	withLog(t, func(s *loggingServer) {
		s.pass(10, true)
		backups, hours := s.names(), s.hours()
		s.leave(s.wanted())
		s.pass(1, true) // needs the room of three hours
		s.wantKept(backups)
		if got := s.hours()[0]; got != hours[3] {
			s.t.Errorf("the log begins at %s, want %s", got, hours[3])
		}
	})
}

func TestLogPausesBeforeSalesStop(t *testing.T) {
	withLog(t, func(s *loggingServer) {
		s.pass(3, true)
		s.pass(2, false)
		s.leave(s.wanted())
		if err := s.log.MakeRoom(s.status.ID, 1); err != nil || len(s.hours()) != 4 {
			s.t.Errorf("%v, with %q, want room and 4 hours", err, s.hours())
		}

		// The hours since the last backup stay.
		s.leave(s.space("").leastFor(uint64(s.view.Bytes)) + 200*mebibyte)
		if err := s.log.MakeRoom(s.status.ID, 1); err == nil || len(s.hours()) != 3 {
			s.t.Errorf("%v, with %q, want a pause and 3 hours", err, s.hours())
		}
	})
}
