package fsm

// TestSameStateMachine adds this file to the source of a release, and makes Apply and ApplyConfiguration call record.

import (
	"encoding/json"
	"os"
	"sync"
	"time"

	"dems/cluster"
)

// recordedEntry is one line of a log file. The replayer reads it.
type recordedEntry struct {
	Index    uint64
	Data     []byte           `json:",omitzero"` // nil for a configuration
	Refusal  cluster.Refusal  `json:",omitzero"` // counts if it has the entry's index
	Appended time.Time        `json:",omitzero"`
	Members  []cluster.Member `json:",omitzero"`
}

// logFiles has the path of each machine's log.
var logFiles sync.Map

// record appends entry to the log of m, in the directory $RECORDED_LOGS. A machine that was restored from a snapshot has
// no log, because the earlier entries are unknown.
func (m *Machine) record(entry recordedEntry) {
	if m.Index() == 0 {
		file, err := os.CreateTemp(os.Getenv("RECORDED_LOGS"), "log")
		mustRecord(err)
		mustRecord(file.Close())
		logFiles.Store(m, file.Name())
	}
	path, found := logFiles.Load(m)
	if !found {
		return
	}

	file, err := os.OpenFile(path.(string), os.O_WRONLY|os.O_APPEND, 0)
	mustRecord(err)
	mustRecord(json.NewEncoder(file).Encode(entry))
	mustRecord(file.Close())
}

func mustRecord(err error) {
	if err != nil {
		panic(err)
	}
}
