package storage

import (
	"dems/node/election"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/fnv"
	"os"
	"slices"

	"go.etcd.io/bbolt"
)

// This file holds what the package knows of raft-boltdb and bbolt beyond their documentation.
// TestLibraryVersions in test/structure fails when one of them changes: check all of it then.

// stableKeys are all keys of the stable store.
var stableKeys = []string{election.KeyTerm, election.KeyVoteTerm, election.KeyVote, keyRefusals}

// keyRefusals has the commands of the log that are not executed. It is in raft.db, so no log is ever without it.
const keyRefusals = "Refusals"

// checkStructure walks all pages and keys. It returns false if the making of the file was
// interrupted.
func checkStructure(path string) (made bool, err error) {
	db, err := bbolt.Open(path, 0o600, boltOptions(true))
	if err != nil {
		return false, openError(path, err)
	}
	defer func() { err = errors.Join(err, db.Close()) }()
	err = db.View(func(tx *bbolt.Tx) error {
		for _, name := range []string{"logs", "conf"} {
			bucket := tx.Bucket([]byte(name))
			if bucket == nil {
				return nil
			}
			last, cursor := uint64(0), bucket.Cursor()
			for key, _ := cursor.First(); key != nil; key, _ = cursor.Next() {
				if name == "conf" {
					if !slices.Contains(stableKeys, string(key)) {
						return corrupt(path, fmt.Sprintf("it holds %q", key))
					}
					continue
				}
				if len(key) != 8 || binary.BigEndian.Uint64(key) <= last {
					return corrupt(path, "its indexes are out of order")
				}
				last = binary.BigEndian.Uint64(key)
			}
		}
		made = true
		return nil
	})
	return made, err
}

// The head of a bbolt file, in bytes: two pages, each a page header and a meta block that ends in
// its checksum.
const (
	pageHeaderBytes = 16
	metaBytes       = 56 // without the checksum
	pageSizeOffset  = pageHeaderBytes + 8
	metaMagic       = 0xED0CDAED
)

// checkMeta checks that both meta blocks of a bbolt file are whole. If one is damaged, bbolt uses
// the other one, and with it the state before the last write, which may have been a vote or an
// acknowledged entry. A crash does not damage a meta block: disks write far larger blocks at once.
func checkMeta(path string) (err error) {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	head := make([]byte, pageSizeOffset+4)
	if _, err := file.ReadAt(head, 0); err != nil {
		return fmt.Errorf("its head: %w", err)
	}
	pageSize := binary.NativeEndian.Uint32(head[pageSizeOffset:])
	if pageSize < 1<<9 || pageSize > 1<<20 || pageSize&(pageSize-1) != 0 {
		return errors.New("its head has no page size")
	}
	for number := range int64(2) {
		block := make([]byte, metaBytes+8)
		if _, err := file.ReadAt(block, number*int64(pageSize)+pageHeaderBytes); err != nil {
			return fmt.Errorf("meta page %d: %w", number, err)
		}
		sum := fnv.New64a()
		_, _ = sum.Write(block[:metaBytes]) // never fails
		if binary.NativeEndian.Uint32(block) != metaMagic ||
			binary.NativeEndian.Uint64(block[metaBytes:]) != sum.Sum64() {
			return fmt.Errorf("meta page %d has a wrong checksum", number)
		}
	}
	return nil
}
