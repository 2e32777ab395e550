package storage

import (
	"encoding/json/v2"
	"errors"
	"fmt"
	"path/filepath"

	"dems/cluster"
	"dems/internal/program/safetext"
	"dems/node/election"
	"dems/node/internal/seal"

	"github.com/hashicorp/raft"
)

// advise adds advice to a damageError that suits the size of the node's cluster. It returns other errors unchanged.
//
// The default advice is to replace the node, but that requires a majority without it. With fewer than three members, a
// node with an emptied data directory would stay empty, or would bootstrap an empty cluster. The operator must recover
// the data instead.
func advise(config *Config, err error) error {
	damage, isDamage := errors.AsType[damageError](err)
	if !isDamage || config.Founders == 0 {
		return err
	}

	recovery := "This command saves what is left in the directory as a backup for demsd restore, and lists what is " +
		"lost: demsd recover --data-dir " + safetext.ShellWord(config.Dir) + " --to recovered.backup"
	switch members := countMembers(config); {
	case members == 1:
		damage.advice = "This node is the only one in its cluster, so keep its data directory. " + recovery
	case members == 2:
		damage.advice = "The only other node is not a majority, so it cannot replace this one. Keep both data " +
			"directories, stop that node, and create a backup for demsd restore from its directory: demsd recover " +
			"--data-dir DIR --to FILE. On servers set up with demsd setup, stop this one and run this on the other " +
			"instead: demsd go-alone --others-stopped"
	case members == 0 && config.Founders <= 2: // the size is unknown, but the cluster started small
		damage.advice = fmt.Sprintf("Keep the data directory. Only if other nodes in its cluster are serving requests, "+
			"run demsctl cluster replace %s --wait=false and give this node a new directory. Otherwise recover it. %s",
			config.ID, recovery)
	default:
		return err
	}
	return damage
}

// countMembers returns how many nodes the cluster has, according to the intact files in config.Dir, or 0 if they don't
// show that. config.Founders, the number of nodes in --peers, isn't reliable by itself, because the cluster may have
// grown or shrunk since it was bootstrapped.
func countMembers(config *Config) int {
	if marker, marked, _ := readMarker(config.Dir); marked && marker.Format == markerFormat && config.Founders > 1 {
		return config.Founders // node.json shows feature level 1, at which the members never change
	}

	topology, err := readTopology(config.Dir, true)
	if err != nil {
		topology = cluster.Topology{}
	}
	members := len(topology.Nodes(cluster.Joined)) + len(topology.Nodes(cluster.Leaving))
	if members > 2 || topology.Site(config.ID).Phase == cluster.Joining {
		return max(members, 3) // the others are a majority without this node, so advise as for three members
	}

	// The cluster looks small. Also count the voters in Raft's configuration, unless topology.json is newer.
	configuration, index := lastConfiguration(config.Dir)
	if index < topology.Index {
		return members
	}
	voters := 0
	for _, server := range configuration.Servers {
		if server.Suffrage == raft.Voter {
			voters++
		}
	}
	return max(members, voters)
}

// lastConfiguration returns the newest intact Raft configuration in the snapshots and the log of dir, and its index.
func lastConfiguration(dir string) (last raft.Configuration, index uint64) {
	snapshots, _, _ := election.ListSnapshots(dir)
	for _, snapshot := range snapshots {
		var meta raft.SnapshotMeta
		data, _ := readFile(filepath.Join(dir, snapshotFolder, snapshot.ID), election.SnapshotMetaFile)
		if seal.Check(data) == nil && json.Unmarshal(data, &meta) == nil && meta.ConfigurationIndex > index {
			last, index = meta.Configuration, meta.ConfigurationIndex
		}
	}

	found, err := salvageLog(filepath.Join(dir, logFile), nil)
	if err != nil {
		return last, index
	}
	for _, entry := range found.from(index + 1) {
		if entry.Type == raft.LogConfiguration {
			last, index = raft.DecodeConfiguration(entry.Data), entry.Index
		}
	}
	return last, index
}

// Damaged returns an error for damage that the caller has found in the data directory. The error consists of finding,
// and advice that suits the size of the cluster.
func (f *Folder) Damaged(finding error) error { return advise(f.config, damaged("%w", finding)) }
