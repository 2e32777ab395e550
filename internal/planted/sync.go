package planted

// The bugs that leave out a sync. Only a power loss shows them, so the simulation cannot.
const (
	// UnsyncedLog makes nodes acknowledge entries and votes before raft.db is on the disk.
	UnsyncedLog Bug = "unsynced-log"
	// UnsyncedSnapshot makes nodes drop entries before the snapshot that has them is on the disk.
	UnsyncedSnapshot Bug = "unsynced-snapshot"
	// UnsyncedCityLog makes nodes take snapshots before the city logs are on the disk.
	UnsyncedCityLog Bug = "unsynced-city-log"
	// UnsyncedFile gives small files, such as node.json, their name before their content is on the disk.
	UnsyncedFile Bug = "unsynced-file"
)

// SyncBugs returns the bugs that leave out a sync. They are not among Bugs.
func SyncBugs() []Bug { return []Bug{UnsyncedLog, UnsyncedSnapshot, UnsyncedCityLog, UnsyncedFile} }
