package storage

import (
	"reflect"

	"dems/internal/planted"

	"github.com/hashicorp/raft"
)

// plantUnsyncedSnapshots does nothing in a program that ships. With the planted bug, it sets the
// unexported switch by which the library's own tests leave out the syncs.
func plantUnsyncedSnapshots(store *raft.FileSnapshotStore) {
	if planted.Has(planted.UnsyncedSnapshot) {
		noSync := reflect.ValueOf(store).Elem().FieldByName("noSync")
		*(*bool)(noSync.Addr().UnsafePointer()) = true
	}
}
