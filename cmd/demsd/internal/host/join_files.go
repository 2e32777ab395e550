package host

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"

	"dems/cluster"
	"dems/internal/program/envfile"
	"dems/internal/stored/durable"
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

// wantedConfig returns the files of the node id: the inviting server's settings, with this machine's own.
func (j *join) wantedConfig(id cluster.NodeID) *config {
	c := &config{
		node:     newFile("demsd node").With(j.settings(nodeConf)),
		frontEnd: newFile("demsd frontend").With(j.settings(frontEndConf)).With(j.FrontEnd),
		client:   newFile("demsctl").With(j.settings(clientConf)),
	}

	dir := j.dataFolder(j.found)
	if isMountPoint(dir) && !holdsCluster(dir) {
		dir = filepath.Join(dir, innerFolder) // a mount point could never be set aside
	}
	c.node = c.node.With(j.nodeVariables(id, j.Address, listenAddress(j.Address), dir))
	c.frontEnd = c.frontEnd.With(c.frontEndVariables())
	c.client = c.client.With(map[string]string{"DEMS_KEY": j.Root + tokenKey, "DEMS_SOCKET": j.socket(c)})
	if domains := c.domains(); j.FrontEnd["DEMSD_LISTEN"] != "" && len(domains) > 0 {
		c.setURL(domains[0])
	}
	return c
}

// install makes the machine a newcomer. The record comes before keys and settings: with it, the node founds nothing,
// and the next join knows that these are left from an unfinished one.
func (j *join) install(ctx context.Context) error {
	if j.found.frontEnd != "" { // until the node votes, another machine may get its IDs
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
		if err := j.unpack(name, content); err != nil {
			return err
		}
	}
	if err := j.makeKeys(j.wanted); err != nil {
		return err
	}
	return j.writeConfig()
}

// removeFormerIdentity deletes the machine's former certificates and public token keys.
// The certificates would otherwise be renewed for ever. The cluster may no longer trust the keys.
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

// unpack writes a file of the invitation, for those who need it and nobody else.
func (j *join) unpack(name string, content []byte) error {
	path := j.Root + name
	if err := durable.MakeFolder(filepath.Dir(path)); err != nil {
		return err
	}
	if err := durable.Write(path, 0o600, content); err != nil {
		return err
	}

	switch filepath.Dir(name) {
	case authorityDir:
		return nil
	case acmeDir:
		return j.chownToServiceUser(filepath.Dir(path), path)
	}
	for ; strings.HasPrefix(name, configDir+"/"); name = filepath.Dir(name) {
		if err := j.allowServiceGroup(j.Root + name); err != nil {
			return err
		}
	}
	return nil
}

// writeConfig writes the .conf files. The machine keeps its own settings for backups.
func (j *join) writeConfig() error {
	backups, err := envfile.Read(j.Root + backupConf)
	if err != nil {
		return err
	}
	return errors.Join(
		j.write(nodeConf, 0o644, j.found.node, j.wanted.node),
		j.write(frontEndConf, 0o644, j.found.frontEnd, j.wanted.frontEnd),
		j.write(clientConf, 0o600, j.found.client, j.wanted.client),
		j.write(backupConf, 0o600, backups, backups.With(j.settings(backupConf)).With(backups.Values())))
}

// resume starts the node of a member. It writes only the files that a purge of the package has removed.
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
