package host

import (
	"bytes"
	"compress/gzip"
	"encoding/json/v2"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"path"
	"strings"
	"time"

	"dems/cluster"
	"dems/internal/stored/memberfile"
	"dems/transport"
)

const (
	invitationLabel = "DEMS INVITATION"
	// maxInvitationBytes limits the size of an invitation, before and after decompression. It leaves room for several
	// bundles of root certificates.
	maxInvitationBytes = 16 << 20
)

// invitation is what demsd invite passes to demsd join: the keys, members and settings that a new server needs. It
// contains private keys, so errors must never quote it.
//
// Inviter identifies the running process of the inviting server's node, so that checkClaim can tell that server from a
// clone. If the cluster was created by a restore, Former lists the members of the previous cluster that have not
// rejoined. It is copied into the new server's members file.
type invitation struct {
	Version   string                       `json:"version"` // of demsd; only the same version accepts the invitation
	Made      time.Time                    `json:"made"`
	Cluster   cluster.ID                   `json:"cluster"`
	Members   map[cluster.NodeID]string    `json:"members"`
	Inviter   transport.Process            `json:"inviter"`
	Former    memberfile.Former            `json:"former,omitzero"`
	FrontEnds []string                     `json:"frontEnds"` // the IDs of the registered front ends
	Settings  map[string]map[string]string `json:"settings"`  // the variables of each .conf file
	Files     map[string][]byte            `json:"files"`     // by their paths on the new server
	Notes     []string                     `json:"notes"`     // messages for the operator, printed after the join
}

// write writes the invitation as gzipped JSON in a PEM block. PEM can be found among other output of a shell, and
// gzip's checksum detects damage.
func (i *invitation) write(to io.Writer) error {
	var packed bytes.Buffer
	packer := gzip.NewWriter(&packed)
	if err := errors.Join(json.MarshalWrite(packer, i), packer.Close()); err != nil {
		return err
	}
	return pem.Encode(to, &pem.Block{Type: invitationLabel, Bytes: packed.Bytes()})
}

// readInvitation reads an invitation, and rejects it unless it was written by the given version of demsd.
func readInvitation(from io.Reader, version string) (*invitation, error) {
	text, err := io.ReadAll(io.LimitReader(from, maxInvitationBytes))
	if err != nil {
		return nil, fmt.Errorf("read the invitation: %w", err)
	}

	// Skip any text before the PEM block, such as a login banner or a password that was meant for sudo. pem.Decode
	// alone would miss the block if that text does not end with a line feed.
	start := bytes.Index(text, []byte("-----BEGIN "+invitationLabel))
	if start < 0 {
		return nil, errors.New("no invitation was received: if demsd invite failed, see its error message")
	}

	damaged := errors.New("the invitation is incomplete or damaged: pipe all output of demsd invite into this command")
	block, _ := pem.Decode(text[start:])
	if block == nil || block.Type != invitationLabel {
		return nil, damaged
	}
	unpacker, err := gzip.NewReader(bytes.NewReader(block.Bytes))
	if err != nil {
		return nil, damaged
	}
	data, err := io.ReadAll(io.LimitReader(unpacker, maxInvitationBytes))
	if err != nil {
		return nil, damaged
	}

	var read invitation
	err = json.Unmarshal(data, &read) // Version is the first field, so it is set even if a later one fails
	if read.Version != "" && read.Version != version {
		return nil, fmt.Errorf("the inviting server has version %.64q, and this one has %q: install the same package on both",
			read.Version, version)
	}
	if err != nil || !read.isWhole() {
		return nil, damaged
	}
	return &read, nil
}

// isWhole reports whether the invitation lists at least one member, and all its files are in configDir or acmeDir. That
// keeps it from overwriting other files on the machine.
func (i *invitation) isWhole() bool {
	for name := range i.Files {
		isOurs := strings.HasPrefix(name, configDir+"/") || path.Dir(name) == acmeDir
		if !isOurs || path.Clean(name) != name {
			return false
		}
	}
	return len(i.Members) > 0
}
