package storage

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"path/filepath"

	"dems/node/election"
)

// The last member of node.json, topology.json and meta.json is a checksum of all bytes before it. Earlier programs
// ignore the member, and drop it when they write the file. So a file without it is valid, too.
const sealMember = ",\n  \"checksum\": "

var errWrongChecksum = errors.New("wrong checksum")

// seal adds the checksum to a JSON object that has members.
func seal(object []byte) []byte {
	members := bytes.TrimSuffix(bytes.TrimSpace(object), []byte("}"))
	return sealMembers(bytes.TrimSpace(members))
}

func sealMembers(members []byte) []byte {
	return fmt.Appendf(nil, "%s%s\"%08x\"\n}\n", members, sealMember, crc32.Checksum(members, castagnoli))
}

// checkSeal returns an error if data has a checksum that is wrong.
func checkSeal(data []byte) error {
	members, _, found := bytes.Cut(data, []byte(sealMember))
	if found && !bytes.Equal(bytes.TrimSpace(sealMembers(members)), bytes.TrimSpace(data)) {
		return errWrongChecksum
	}
	return nil
}

// isSealed reports whether a file has a checksum, right or wrong.
func isSealed(dir, name string) bool {
	data, _ := readFile(dir, name)
	return bytes.Contains(data, []byte(`"checksum":`))
}

// sealFile adds the checksum to a file that has none.
func sealFile(dir, name string) error {
	data, err := readFile(dir, name)
	if data == nil || isSealed(dir, name) {
		return err
	}
	return replaceFile(dir, name, seal(data))
}

// sealAll adds the checksums that an earlier program has not written.
func (f *Folder) sealAll(dir string) error {
	err := errors.Join(sealFile(dir, markerFile), sealFile(dir, topologyFile))
	if f.Newest == nil {
		return err
	}
	return errors.Join(err, sealFile(filepath.Join(dir, snapshotFolder, f.Newest.ID), election.SnapshotMetaFile))
}
