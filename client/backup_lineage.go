package client

import (
	"io"

	"dems/backup"
)

// Lineage shows whether one cluster was restored from a backup of another. See its method DescendsFrom.
type Lineage = backup.Lineage

// ReadBackupLineage returns the lineage of the backup in content. It needs little memory, and doesn't check the
// backup's history.
func ReadBackupLineage(content io.Reader) (Lineage, error) { return backup.ReadLineage(content) }
