// Package bookmark formats and parses bookmarks. A bookmark is a change feed position followed by a check, a suffix that
// identifies the history to which the position belongs, as in 812.17-5f0c2a9e41b7d3c08a66.
//
// After a rollback, a cluster reuses positions for different changes, which have different times. So a check has the
// beginning of the cluster's ID, and a hash of the position and the time of the change there. Consumers store checks:
// their computation must never change.
package bookmark

import (
	"encoding/binary"
	"encoding/hex"
	"hash/fnv"
	"strings"
	"time"

	"dems"
)

// The lengths of the two parts of a check, in hexadecimal digits.
const clusterDigits, changeDigits = 8, 12

// OfCluster returns the check that names only a cluster. It is for positions at which no change is known.
func OfCluster(cluster string) string { return cluster[:min(len(cluster), clusterDigits)] }

// OfChange returns the check for the position of a change. It uses only what every role sees of a change,
// so it tells a customer nothing about others.
func OfChange(cluster string, position dems.Position, at time.Time) string {
	var data [20]byte
	binary.BigEndian.PutUint64(data[:], uint64(at.UnixMilli()))
	binary.BigEndian.PutUint64(data[8:], position.Index)
	binary.BigEndian.PutUint32(data[16:], position.Offset)

	hash := fnv.New64a()
	_, _ = hash.Write(data[:]) // it never fails
	return OfCluster(cluster) + hex.EncodeToString(hash.Sum(data[:0])[:changeDigits/2])
}

// OfFloor returns the check for floor, the position up to which the history was trimmed. It differs from the check of
// the change at that position, so it fails if the history is rolled back to before the trim.
func OfFloor(cluster string, floor dems.Position) string {
	return OfChange(cluster, floor, time.Time{})
}

// Text returns the bookmark of a position. Without a check it is the position alone.
func Text(position dems.Position, check string) string { return string(Append(nil, position, check)) }

// Append appends the result of Text to dst.
func Append(dst []byte, position dems.Position, check string) []byte {
	dst = position.AppendText(dst)
	if check == "" {
		return dst
	}
	return append(append(dst, '-'), check...)
}

// Parse is the inverse of Text. It allows spaces around the text, and upper case.
func Parse(text string) (position dems.Position, check string, ok bool) {
	text, check, checked := strings.Cut(strings.ToLower(strings.TrimSpace(text)), "-")
	position, ok = dems.ParsePosition(text)
	if !checked {
		return position, "", ok
	}

	_, err := hex.DecodeString(check)
	hasLength := len(check) == clusterDigits || len(check) == clusterDigits+changeDigits
	return position, check, ok && hasLength && err == nil
}
