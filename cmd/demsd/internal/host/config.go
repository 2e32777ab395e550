package host

import (
	"cmp"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net"
	"net/url"
	"path/filepath"
	"strings"

	"dems/cluster"
	"dems/internal/program/envfile"
	"dems/internal/program/input"
	"dems/internal/stored/durable"
	"dems/internal/stored/keyfile"
	"dems/internal/stored/memberfile"
)

const (
	// firstNode is the node of a setup.
	firstNode cluster.NodeID = "n1"
	// innerFolder has the data where dataDir is a mount point.
	innerFolder = "data"
)

// The variables that the package's files have until somebody edits them.
var (
	packagedNode = map[string]string{
		"DEMSD_ID": "n1", "DEMSD_LISTEN": ":7000", "DEMSD_PEERS": "n1=10.0.0.1:7000,n2=10.0.0.2:7000,n3=10.0.0.3:7000",
	}
	packagedFrontEnd = map[string]string{
		"DEMSD_ID": "fe1", "DEMSD_LISTEN": "127.0.0.1:8080", "DEMSD_NODES": "10.0.0.1:7000,10.0.0.2:7000,10.0.0.3:7000",
	}
)

// config is the content of the files in /etc/dems. A file that nobody has edited is empty here.
type config struct{ node, frontEnd, client envfile.File }

func (h *Host) readConfig() (*config, error) {
	var failures error
	read := func(path string, packaged map[string]string) envfile.File {
		file, err := envfile.Read(h.Root + path)
		failures = errors.Join(failures, err)
		if maps.Equal(file.Values(), packaged) {
			return ""
		}
		return file
	}

	c := &config{read(nodeConf, packagedNode), read(frontEndConf, packagedFrontEnd), read(clientConf, nil)}
	return c, failures
}

func (c *config) url() string      { return c.frontEnd.Get("DEMSD_URL") }
func (c *config) hasOneNode() bool { return len(input.List(c.node.Get("DEMSD_PEERS"))) == 1 }
func (c *config) usesACME() bool   { return c.frontEnd.Get("DEMSD_ACME_DOMAIN") != "" }

// isBehindBalancer reports whether DNS points to a load balancer, and not to the servers.
func (c *config) isBehindBalancer() bool {
	return len(input.List(c.frontEnd.Get("DEMSD_PROXY_PROTOCOL"))) > 0
}

func (c *config) nodeID() cluster.NodeID { return cluster.NodeID(c.node.Get("DEMSD_ID")) }
func (c *config) frontEndID() string {
	return cmp.Or(c.frontEnd.Get("DEMSD_ID"), frontEndOf(firstNode))
}

// setURL gives the front end and demsctl the URL of domain, at the front end's port.
func (c *config) setURL(domain string) {
	address := "https://" + strings.TrimSuffix(net.JoinHostPort(domain, portOf(c.frontEnd.Get("DEMSD_LISTEN"))), ":443")
	c.frontEnd = c.frontEnd.With(map[string]string{"DEMSD_URL": address})
	c.client = c.client.With(map[string]string{"DEMS_ENDPOINTS": address})
}

// domains returns the names of the box office.
func (c *config) domains() []string {
	if parsed, err := url.Parse(c.url()); err == nil && !c.usesACME() {
		return []string{parsed.Hostname()}
	}
	return input.List(c.frontEnd.Get("DEMSD_ACME_DOMAIN"))
}

// checkPort80 refuses settings with which several servers cannot renew their certificates.
func (c *config) checkPort80() error {
	if c.usesACME() && c.frontEnd.Get("DEMSD_REDIRECT_LISTEN") == "" {
		return errors.New("a cluster of several servers needs port 80 to renew its certificates: run demsd setup " +
			"--redirect-listen :80")
	}
	return nil
}

// roots returns the authorities that demsctl trusts, nil for those of the system.
func (c *config) roots() (*x509.CertPool, error) {
	path := c.client.Get("DEMS_CA_FILE")
	if path == "" {
		return nil, nil
	}

	certificates, err := keyfile.ReadCertificates(path)
	return poolOf(certificates), err
}

func poolOf(certificates []*x509.Certificate) *x509.CertPool {
	pool := x509.NewCertPool()
	for _, certificate := range certificates {
		pool.AddCert(certificate)
	}
	return pool
}

func (h *Host) dataFolder(c *config) string {
	if inner := filepath.Join(h.Root+dataDir, innerFolder); c.node == "" && exists(inner) {
		return inner // a purge of the package has removed the variable
	}
	return cmp.Or(c.node.Get("DEMSD_DATA_DIR"), h.Root+dataDir)
}

func (h *Host) socket(c *config) string {
	return cmp.Or(c.frontEnd.Get("DEMSD_SOCKET"), h.Root+socketPath)
}

func (h *Host) pkiFolder(c *config) string { return cmp.Or(c.node.Get("DEMSD_PKI_DIR"), h.Root+pkiDir) }

func (h *Host) acmeFolder(c *config) string {
	return cmp.Or(c.frontEnd.Get("DEMSD_ACME_DIR"), h.Root+acmeDir)
}

func (h *Host) members() memberfile.Record { return memberfile.Read(h.Root + membersFile) }

func newFile(command string) envfile.File {
	return envfile.File(fmt.Sprintf("# The flags of %[1]s as variables; %[1]s --help has them all.\n", command))
}

// nodeVariables returns the variables of the node id, which has its data in dir. They name no other node: those are
// in the record.
func (h *Host) nodeVariables(id cluster.NodeID, address, listen, dir string) map[string]string {
	if dir == h.Root+dataDir { // the unit has it
		dir = ""
	}
	return map[string]string{
		"DEMSD_ID": string(id), "DEMSD_LISTEN": listen, "DEMSD_PEERS": peerOf(id, address), "DEMSD_DATA_DIR": dir,
	}
}

func peerOf(id cluster.NodeID, address string) string { return string(id) + "=" + address }

// frontEndVariables returns the variables that tie a front end to the node of its machine.
func (c *config) frontEndVariables() map[string]string {
	return map[string]string{"DEMSD_ID": frontEndOf(c.nodeID()), "DEMSD_NODES": localAddress(c.node.Get("DEMSD_LISTEN"))}
}

// frontEndOf returns the ID of the front end beside a node: fe2 for n2.
func frontEndOf(id cluster.NodeID) string { return "fe" + strings.TrimPrefix(string(id), "n") }

func (h *Host) write(path string, mode fs.FileMode, found, wanted envfile.File) error {
	if found == wanted {
		return nil
	}
	return durable.Write(h.Root+path, mode, []byte(wanted))
}

// edit changes one variable of a server, in file and at path.
func (h *Host) edit(path string, file *envfile.File, name, value string) error {
	found := *file
	*file = found.With(map[string]string{name: value})
	return h.write(path, 0o644, found, *file)
}
