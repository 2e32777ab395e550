package gate

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"dems/cluster"
)

type intactLog struct{ Deletion }

func (*intactLog) IsDeleted() bool { return false }

// restarted returns the board of a node that has just started in dir. Running front ends regularly post bulletins on
// it. The node saves when it last heard from each permanent front end, which is one whose absence is a problem.
func restarted(dir string) *board {
	g := &Gate{Deletion: (*intactLog)(nil)}
	g.RememberFrontEnds(dir, slog.New(slog.DiscardHandler))
	return &g.board
}

func TestPermanentFrontEndsOutlastRestart(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		b := restarted(dir)
		// A permanent front end runs for a while, and dies. It must be remembered with the time of its last bulletin.
		for range 100 {
			time.Sleep(2 * time.Second)
			b.post(cluster.Bulletin{FrontEnd: "dead", IsPermanent: true}, "")
		}
		// Then more short-lived front ends come than the board has room for, one each second.
		for number := range 2 * cluster.MaxBulletins {
			time.Sleep(time.Second)
			b.post(cluster.Bulletin{FrontEnd: fmt.Sprint("pod", number)}, "")
		}

		others := restarted(dir).post(cluster.Bulletin{FrontEnd: "new"}, "")
		if len(others) != 1 || others[0].FrontEnd != "dead" || !others[0].IsPermanent ||
			others[0].Age != 2*cluster.MaxBulletins*time.Second {
			t.Errorf("got %+v", others)
		}
	})
}

func TestRunningFrontEndIsSavedOnceAnHour(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, permanentFile)
	// A damaged file must simply be overwritten.
	if err := os.WriteFile(path, []byte("damaged"), 0o600); err != nil {
		t.Fatal(err)
	}

	synctest.Test(t, func(t *testing.T) {
		b, saves := restarted(dir), 0
		for range 900 { // two and a half hours
			time.Sleep(10 * time.Second)
			b.post(cluster.Bulletin{FrontEnd: "fe1", IsPermanent: true}, "")
			// Removing the file after each save reveals the next one.
			if data, _ := os.ReadFile(path); len(data) > len("damaged") && os.Remove(path) == nil {
				saves++
			}
		}
		if saves != 3 { // at the first bulletin, and after one and two hours
			t.Errorf("%d saves in two and a half hours", saves)
		}
	})
}
