package client

import (
	"context"
	"net/http"
	"strconv"

	"dems/cluster"
	"dems/internal/stored/logfile"
)

// BackupLogView is a part of the Raft log that a majority of the nodes has confirmed.
type BackupLogView struct {
	Cluster     cluster.ID
	After, Last uint64 // File has the entries from After+1 to Last, so it has none if they are equal
	Newest      uint64 // the last entry that a majority of the nodes had applied
	File        []byte // the content of a file for demsd recover --log; it is as secret as a backup
	Name        string // the name for that file
}

// BackupLog returns the next entries of the Raft log, as demsctl snapshot follow saves them. Pass 0 as after to get the
// oldest entries that the nodes have, and then the Last of the previous result. It requires the auditor or operator
// role.
//
// If the result has another Cluster or After than you expect, the log does not continue where you stopped. The nodes
// have deleted those entries, or the cluster was restored or rolled back. Later entries are then useful only with a new
// backup.
func (c *Client) BackupLog(ctx context.Context, after uint64) (*BackupLogView, error) {
	var view *BackupLogView
	decode := func(answer *response) error {
		entries, err := logfile.Decode(answer.body)
		if err != nil {
			return err
		}
		name, _ := entries.Encode()
		view = &BackupLogView{
			Cluster: entries.Cluster, After: entries.After, Last: entries.Last,
			Newest: headerNumber(answer.header, "Dems-Sequence"), File: answer.body, Name: name.String(),
		}
		return nil
	}

	path := "/v1/snapshot/log?after=" + strconv.FormatUint(after, 10)
	_, err := c.do(ctx, &request{method: http.MethodGet, path: path, accept: streamType, decode: decode})
	return view, err
}
