package cluster

import (
	"strconv"
	"strings"
)

// Incarnation identifies one lifetime of a node. When a node is replaced, it is removed from the cluster, and returns
// with the same ID, an empty data directory and the next Number. The votes and acknowledgements of an earlier
// incarnation do not count for the new one.
type Incarnation struct {
	Node   NodeID
	Number uint64 // from 1; 0 if unknown
}

// String returns the node's ID and the number, as in n2.1.
func (i Incarnation) String() string { return string(i.Node) + "." + strconv.FormatUint(i.Number, 10) }

// ParseIncarnation is the inverse of Incarnation.String. It reports whether text is valid.
func ParseIncarnation(text string) (Incarnation, bool) {
	id, digits, _ := strings.Cut(text, ".")
	number, err := strconv.ParseUint(digits, 10, 64)
	return Incarnation{NodeID(id), number}, err == nil && ValidName(id)
}
