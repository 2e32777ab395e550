package planted

// The bugs that leave out a sync. Only a power loss shows them, so the simulation cannot.
var (
	// UnsyncedLog makes nodes acknowledge entries and votes before raft.db is on the disk.
	UnsyncedLog = Syncs.add("unsynced-log",
		Edit{"node/storage/folder.go", "BoltOptions: boltOptions(false)", "BoltOptions: boltOptions(false), NoSync: BUG"})
	// UnsyncedSnapshot makes nodes drop entries before the snapshot that has them is on the disk.
	UnsyncedSnapshot = Syncs.add("unsynced-snapshot",
		before("node/storage/snapshots.go", "return &Snapshots{store: store,",
			`*(*bool)(reflect.ValueOf(store).Elem().FieldByName("noSync").Addr().UnsafePointer()) = true`))
	// UnsyncedCityLog makes nodes take snapshots before the city logs are on the disk.
	UnsyncedCityLog = Syncs.add("unsynced-city-log",
		skip("node/citylog/log.go", "if err := w.file.Sync(); err != nil {\n\t\treturn err\n\t}"))
	// UnsyncedFile gives small files, such as node.json, their name before their content is on the disk.
	UnsyncedFile = Syncs.add("unsynced-file",
		after("internal/stored/durable/file.go", "file.Write(piece); err != nil {\n\t\t\tbreak\n\t\t}\n\t}",
			"return errors.Join(err, file.Close())"))
)
