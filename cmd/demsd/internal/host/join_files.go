package host

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"

	"dems/cluster"
	"dems/internal/program/input"
	"dems/internal/stored/memberfile"
)

// settings returns the invitation's variables for the file conf.
func (j *join) settings(conf string) map[string]string {
	values := maps.Clone(j.invitation.Settings[conf])
	for _, name := range fileVariables {
		if values[name] != "" {
			values[name] = j.Root + values[name]
		}
	}
	return values
}

// wantedConfig returns the configuration for this machine as node id: the inviting server's settings, plus the
// variables that are specific to this machine.
func (j *join) wantedConfig(id cluster.NodeID) *config {
	c := &config{
		node:     newFile("demsd node").With(j.settings(nodeConf)),
		frontEnd: newFile("demsd frontend").With(j.settings(frontEndConf)).With(j.FrontEnd),
		client:   newFile("demsctl").With(j.settings(clientConf)),
	}

	dir := j.dataFolder(j.found)
	if isMountPoint(dir) && !holdsCluster(dir) {
		dir = filepath.Join(dir, innerFolder) // a mount point cannot be renamed, which a later restore requires
	}
	c.node = c.node.With(j.nodeVariables(id, j.Address, listenAddress(j.Address), dir))
	c.frontEnd = c.frontEnd.With(c.frontEndVariables())
	c.client = c.client.With(map[string]string{"DEMS_KEY": j.Root + tokenKey, "DEMS_SOCKET": j.socket(c)})
	if domains := c.domains(); j.FrontEnd["DEMSD_LISTEN"] != "" && len(domains) > 0 {
		c.setURL(domains[0])
	}
	return c
}

// install moves any previous data and keys aside, and writes the members file, the keys and the configuration for the
// new node.
//
// The members file is written before the keys and the configuration. It lists the cluster's members, which keeps the
// node from bootstrapping a cluster of its own. And if this run is interrupted, it shows the next run that the keys and
// the configuration are from an unfinished join.
func (j *join) install(ctx context.Context) error {
	if j.found.frontEnd != "" {
		// Keep the front end from starting at boot. Until the node is a voting member, another joining machine may take
		// the same node and front end IDs.
		if err := j.systemctl(ctx, "disable", frontEndUnit); err != nil {
			return err
		}
	}
	former, err := j.setDataAside(ctx, j.dataFolder(j.found))
	if err != nil {
		return err
	}
	if former != "" {
		j.invitation.note("Any seats that this machine sold independently are not in the cluster. That data "+
			"remains in %s, and the last lines in its logs/ directory list those sales.", former)
	}
	if j.hasOtherKeys() {
		if err := j.setKeysAside(j.found); err != nil {
			return err
		}
	}

	record := memberfile.Of(j.wanted.nodeID(), &j.topology)
	record.Former = j.invitation.Former
	if err := record.Write(j.Root + membersFile); err != nil {
		return err
	}
	if err := cmp.Or(j.chownToServiceUser(j.Root+membersFile), j.removeFormerIdentity()); err != nil {
		return err
	}
	for name, content := range j.invitation.Files {
		if err := j.installFile(name, content); err != nil {
			return err
		}
	}
	if err := j.makeKeys(j.wanted); err != nil {
		return err
	}
	return j.writeConfig()
}

// removeFormerIdentity deletes the certificates of the machine's previous node and front end, which the renewal timer
// would otherwise renew forever. It also deletes the public token keys, because the cluster may no longer trust them.
func (j *join) removeFormerIdentity() error {
	names, err := fs.Glob(os.DirFS(j.Root+pkiDir), "tokens*.pub")
	for _, id := range []string{string(j.record.Node), frontEndOf(j.record.Node)} {
		names = append(names, id+".crt", id+".key")
	}
	for _, name := range names {
		err = errors.Join(err, os.RemoveAll(filepath.Join(j.Root+pkiDir, name)))
	}
	return err
}

// writeConfig writes the .conf files. In backup.conf, the machine's existing variables take precedence over the
// invitation's.
func (j *join) writeConfig() error {
	backups, err := input.ReadEnvFile(j.Root + backupConf)
	if err != nil {
		return err
	}
	return errors.Join(
		j.write(nodeConf, 0o644, j.found.node, j.wanted.node),
		j.write(frontEndConf, 0o644, j.found.frontEnd, j.wanted.frontEnd),
		j.write(clientConf, 0o600, j.found.client, j.wanted.client),
		j.write(backupConf, 0o600, backups, backups.With(j.settings(backupConf)).With(backups.Values())))
}

// resume starts the node of a machine that is already a member. It keeps the existing configuration, and writes only
// the files that are missing, as they are after a purge of the package.
func (j *join) resume(ctx context.Context) error {
	j.wanted = &config{
		cmp.Or(j.found.node, j.wanted.node), cmp.Or(j.found.frontEnd, j.wanted.frontEnd), cmp.Or(j.found.client, j.wanted.client),
	}
	if j.topology.Site(j.record.Node).Phase == cluster.Leaving {
		return leavingError(j.record.Node)
	}
	if dir := j.dataFolder(j.wanted); !holdsCluster(dir) {
		return lostFolderError(j.record, dir)
	}

	if *j.found != *j.wanted {
		if err := j.writeConfig(); err != nil {
			return err
		}
	}
	return j.startNode(ctx, j.wanted)
}
