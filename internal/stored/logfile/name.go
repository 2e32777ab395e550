package logfile

import (
	"encoding/binary"
	"fmt"
	"strings"

	"dems/cluster"
)

// Extension ends the name of every file.
const Extension = ".demslog"

// Name is the name of a file. Files with the same name have the same content, so several servers can copy theirs to one
// directory.
type Name struct {
	Cluster     cluster.ID
	First, Last uint64
	Hash        uint64 // the beginning of the checksum
}

func (h *Head) name(checksum []byte) Name {
	return Name{Cluster: h.Cluster, First: h.After + 1, Last: h.Last, Hash: binary.BigEndian.Uint64(checksum)}
}

// String pads the indexes, so that a program that copies files in alphabetical order copies the oldest first.
func (n Name) String() string {
	return fmt.Sprintf("%s-%012d-%012d-%016x%s", n.Cluster, n.First, n.Last, n.Hash, Extension)
}

// ParseName is the inverse of Name.String. It reports whether text is such a name.
func ParseName(text string) (name Name, ok bool) {
	id, rest, _ := strings.Cut(text, "-")
	if name.Cluster.UnmarshalText([]byte(id)) != nil {
		return Name{}, false
	}
	_, err := fmt.Sscanf(rest, "%d-%d-%x", &name.First, &name.Last, &name.Hash)
	if err != nil || name.String() != text {
		return Name{}, false
	}
	return name, true
}
