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

func restarted(dir string) *board {
	g := &Gate{Deletion: (*intactLog)(nil)}
	g.RememberFrontEnds(dir, slog.New(slog.DiscardHandler))
	return &g.board
}

func TestPermanentFrontEndsOutlastRestart(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		b := restarted(dir)
		for range 100 {
			time.Sleep(2 * time.Second)
			b.post(cluster.Bulletin{FrontEnd: "dead", IsPermanent: true}, "")
		}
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
	if err := os.WriteFile(path, []byte("damaged"), 0o600); err != nil {
		t.Fatal(err)
	}

	synctest.Test(t, func(t *testing.T) {
		b, saves := restarted(dir), 0
		for range 900 {
			time.Sleep(10 * time.Second)
			b.post(cluster.Bulletin{FrontEnd: "fe1", IsPermanent: true}, "")
			if data, _ := os.ReadFile(path); len(data) > len("damaged") && os.Remove(path) == nil {
				saves++
			}
		}
		if saves != 3 {
			t.Errorf("%d saves in two and a half hours", saves)
		}
	})
}
