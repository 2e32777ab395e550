package host

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// The cluster status recommends this restore if the data directory of the only node was deleted while the node was
// running.
func TestRestoreReplacesDeletedData(t *testing.T) {
	for _, deleted := range []string{"raft.db", "."} {
		s := newFakeServer(t)
		s.Timeout = time.Minute
		dir := s.Root + dataDir
		s.must(os.MkdirAll(s.Root+"/run/systemd/system", 0o700))
		s.must(os.WriteFile(s.Root+nodeConf, []byte("DEMSD_ID=n1\nDEMSD_PEERS=n1=127.0.0.1:7000\n"), 0o600))
		s.must(os.WriteFile(s.Root+frontEndConf, []byte("DEMSD_URL="+s.url+"\n"), 0o600))
		s.must(s.markData(""))
		s.must(os.WriteFile(dir+"/raft.db", nil, 0o600))
		s.must(os.RemoveAll(filepath.Join(dir, deleted)))

		startedWithBackup := false
		s.AskNode = func(context.Context, string, string, string) error {
			startedWithBackup = exists(dir+"/rescued") && !exists(dir+"/node.json")
			return nil
		}
		restored, err := s.Restore(t.Context(), false, FillFunc(func(dir string) error { return os.WriteFile(dir+"/rescued", nil, 0o600) }))
		s.must(err)

		keepsRest := exists(restored.Former + "/node.json")
		if !startedWithBackup || keepsRest != (deleted == "raft.db") {
			t.Errorf("without %s: the node started with the backup: %t; the result is %+v", deleted, startedWithBackup, restored)
		}
	}
}

func TestNodeWithoutDataForgetsItsFrontEnds(t *testing.T) {
	s := newFakeServer(t)
	path := s.Root + dataDir + "/frontends.json"
	s.must(os.WriteFile(path, []byte("{}"), 0o600))

	if former, err := s.setDataAside(t.Context(), s.Root+dataDir); former != "" || err != nil || exists(path) {
		t.Errorf("got %q, %v; the file exists: %t", former, err, exists(path))
	}
}
