package rotation

import (
	"fmt"
	"time"

	"dems/client"
)

// ThinCopies applies the rule to a folder of copies, without a cluster. It thins out those of the cluster that has the
// newest one, and returns how many of them it has kept and deleted.
//
// A copy may have broken off, so it checks each, and calls warn for those that are not sound.
func ThinCopies(dir string, warn func(error)) (kept, removed int, err error) {
	files, err := list(dir, time.Now())
	if err != nil {
		return 0, 0, err
	}
	if len(files) > 0 {
		files = ofCluster(files, files[len(files)-1].cluster)
	}
	if len(files) == 0 {
		return 0, 0, fmt.Errorf("%s has no backup to thin out: snapshot rotate names them, from level 2 on", dir)
	}

	for _, f := range files {
		if err := checkCopy(f.path); err != nil {
			f.isDoubtful = true
			warn(fmt.Errorf("%w; it takes the place of no other backup", err))
		}
	}

	removed, err = removeSurplus(files)
	return len(files) - removed, removed, err
}

func checkCopy(path string) error {
	view, err := client.CheckBackup(path)
	switch {
	case err != nil:
		return err
	case view.Newer:
		return fmt.Errorf("%s: it is newer than this demsctl", path)
	case !view.History.IsWhole():
		return fmt.Errorf("%s: %s", path, view.History.Lack())
	}
	return nil
}
