package cluster

import (
	"strconv"
	"strings"
)

// Incarnation is a node until it is removed. A node that was removed and emptied returns as the
// next one. Nothing that an earlier one said or promised counts for it.
type Incarnation struct {
	Node   NodeID
	Number uint64 // from 1; 0 if unknown
}

// String returns the node's ID and the number, as in n2.1.
func (i Incarnation) String() string { return string(i.Node) + "." + strconv.FormatUint(i.Number, 10) }

// ParseIncarnation is the inverse of Incarnation.String. It reports whether the text is valid.
func ParseIncarnation(text string) (Incarnation, bool) {
	id, digits, _ := strings.Cut(text, ".")
	number, err := strconv.ParseUint(digits, 10, 64)
	return Incarnation{NodeID(id), number}, err == nil && ValidName(id)
}
