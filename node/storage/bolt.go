package storage

import (
	"dems/node/election"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/fnv"
	"os"
	"slices"
	"syscall"
)

// This file, pages.go and salvage.go contain everything that relies on undocumented internals of raft-boltdb and bbolt.
// TestLibraryVersions in test/structure fails when either library is upgraded, as a reminder to review these files.

// stableKeys are all keys of the stable store.
var stableKeys = []string{election.KeyTerm, election.KeyVoteTerm, election.KeyVote, keyRefusals}

// keyRefusals is the key under which the node stores its refusals: the commands in the log that it skips because they
// trigger a bug. bugs.Record keeps a copy.
const keyRefusals = "Refusals"

// structure summarises the buckets and keys of raft.db.
type structure struct {
	buckets int      // normally 2, "conf" and "logs"; 0 if the creation of the file was interrupted
	last    uint64   // the highest index in the log
	gaps    []uint64 // for each range of missing entries, its last index
}

// checkStructure walks all pages and keys of the file at path, which must have passed checkMeta. The file is mapped
// into memory, so the caller must recover from memory faults.
func checkStructure(path string) (structure, error) {
	file, err := os.Open(path)
	if err != nil {
		return structure{}, openError(path, err)
	}
	defer file.Close() // only read

	info, err := file.Stat()
	if err != nil {
		return structure{}, openError(path, err)
	}
	data, err := syscall.Mmap(int(file.Fd()), 0, int(info.Size()), syscall.PROT_READ, syscall.MAP_SHARED)
	if err != nil {
		return structure{}, openError(path, err)
	}
	defer syscall.Munmap(data)

	var found structure
	if err := found.read(data); err != nil {
		return structure{}, corrupt(path, err)
	}
	return found, nil
}

// read fills s from data, the content of a bbolt file. Like bbolt, it starts at the meta page with the higher
// transaction ID.
func (s *structure) read(data []byte) error {
	number := binary.NativeEndian.Uint64
	pageSize := uint64(binary.NativeEndian.Uint32(data[pageSizeOffset:]))
	meta := data
	if second := data[pageSize:]; number(second[transactionOffset:]) > number(meta[transactionOffset:]) {
		meta = second
	}

	pages := number(meta[pagesOffset:])
	if pages > uint64(len(data))/pageSize {
		return fmt.Errorf("it is truncated to %d of %d bytes", len(data), pages*pageSize)
	}

	t := &tree{data: data, pageSize: pageSize, seen: make([]bool, pages)}
	visitors := map[string]func(element) error{"conf": checkStableKey, "logs": s.addIndex}
	return t.descend(number(meta[rootOffset:]), nil, func(e element) error {
		visit := visitors[string(e.key)]
		if visit == nil || e.flags != bucketElement {
			return fmt.Errorf("it holds %.40q", e.key)
		}
		s.buckets++
		return t.bucket(e.value, visit)
	})
}

func checkStableKey(e element) error {
	if e.flags != 0 || !slices.Contains(stableKeys, string(e.key)) {
		return fmt.Errorf("it holds %.40q", e.key)
	}
	return nil
}

func (s *structure) addIndex(e element) error {
	if e.flags != 0 || len(e.key) != 8 || binary.BigEndian.Uint64(e.key) <= s.last {
		return errors.New("its indexes are out of order")
	}

	index := binary.BigEndian.Uint64(e.key)
	if s.last > 0 && index > s.last+1 {
		s.gaps = append(s.gaps, index-1)
	}
	s.last = index
	return nil
}

// lastGap returns the highest index that is missing between the log's first entry and index snapshot, or 0. Such a gap
// remains if a node crashes while it installs a snapshot from the leader, before it has deleted its old entries.
// Version 0.1.0 left one even without a crash.
func (s *structure) lastGap(snapshot uint64) uint64 {
	if s.last > 0 && s.last < snapshot {
		return snapshot
	}
	for _, gap := range slices.Backward(s.gaps) {
		if gap <= snapshot {
			return gap
		}
	}
	return 0
}

// isUnfinished reports whether the file at path, which has size bytes, is a bbolt file that never saw a transaction.
// bbolt creates a file by writing four pages, and a full disk or a power failure may leave any part of them.
func isUnfinished(path string, size int64) bool {
	pageSize := os.Getpagesize()
	if size > 4*int64(pageSize) {
		return false
	}

	data, err := os.ReadFile(path)
	data = append(data, make([]byte, pageSize)...) // pad a short file with zeros, so that the fields can be read
	return err == nil && page(data).id() == 0 && binary.NativeEndian.Uint64(data[transactionOffset:]) == 0
}

// A bbolt file starts with two meta pages. Each has a page header, and a meta block that ends with its checksum. The
// offsets are in bytes from the start of the page.
const (
	metaBytes         = 56 // without the checksum
	pageSizeOffset    = pageHeaderBytes + 8
	rootOffset        = pageHeaderBytes + 16
	pagesOffset       = pageHeaderBytes + 40
	transactionOffset = pageHeaderBytes + 48
	metaMagic         = 0xED0CDAED
)

// checkMeta checks that both meta blocks of a bbolt file are intact. If one is damaged, bbolt silently uses the other,
// and may thus lose the last write, which may have been a Raft vote or an acknowledged entry. A crash can't cause such
// damage, because disks write much larger blocks atomically.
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
