package host

import (
	"bytes"
	"compress/gzip"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"path"
	"strings"
	"time"

	"github.com/go-json-experiment/json"

	"dems/cluster"
	"dems/internal/stored/memberfile"
	"dems/transport"
)

const (
	invitationLabel = "DEMS INVITATION"
	// maxInvitationBytes bounds an invitation, packed and unpacked. It leaves room for several bundles of roots.
	maxInvitationBytes = 16 << 20
)

// invitation is all that a further server needs. It is as secret as the keys, so no error quotes it.
type invitation struct {
	Version   string                       `json:"version"` // of the program; only that one reads the rest
	Made      time.Time                    `json:"made"`
	Cluster   cluster.ID                   `json:"cluster"`
	Members   map[cluster.NodeID]string    `json:"members"`
	Inviter   transport.Process            `json:"inviter"`
	Former    memberfile.Former            `json:"former,omitzero"`
	FrontEnds []string                     `json:"frontEnds"` // the IDs that are taken
	Settings  map[string]map[string]string `json:"settings"`  // the variables of each .conf file
	Files     map[string][]byte            `json:"files"`     // by their paths on the new server
	Notes     []string                     `json:"notes"`     // on what cannot travel
}

// write writes the invitation as PEM, which can be found among other output. gzip adds a checksum.
func (i *invitation) write(to io.Writer) error {
	var packed bytes.Buffer
	packer := gzip.NewWriter(&packed)
	if err := errors.Join(json.MarshalWrite(packer, i), packer.Close()); err != nil {
		return err
	}
	return pem.Encode(to, &pem.Block{Type: invitationLabel, Bytes: packed.Bytes()})
}

// readInvitation reads an invitation that a program of this version has written.
func readInvitation(from io.Reader, version string) (*invitation, error) {
	text, err := io.ReadAll(io.LimitReader(from, maxInvitationBytes))
	if err != nil {
		return nil, fmt.Errorf("read the invitation: %w", err)
	}

	// A shell's greeting may come first, also without a line feed. So may the password that was meant for sudo.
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
	err = json.Unmarshal(data, &read) // the version comes first
	if read.Version != "" && read.Version != version {
		return nil, fmt.Errorf("the inviting server has version %.64q, and this one has %q: install the same package on both",
			read.Version, version)
	}
	if err != nil || !read.isWhole() {
		return nil, damaged
	}
	return &read, nil
}

// isWhole reports whether the invitation names members, and only files in the package's folders.
func (i *invitation) isWhole() bool {
	for name := range i.Files {
		isOurs := strings.HasPrefix(name, configDir+"/") || path.Dir(name) == acmeDir
		if !isOurs || path.Clean(name) != name {
			return false
		}
	}
	return len(i.Members) > 0
}
