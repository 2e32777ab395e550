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
	"dems/internal/program/input"
	"dems/internal/stored/durable"
	"dems/internal/stored/keyfile"
	"dems/internal/stored/memberfile"
)

const (
	// firstNode is the ID of the node that demsd setup creates.
	firstNode cluster.NodeID = "n1"
	// innerFolder is the subdirectory of dataDir that a joining server uses for its data if dataDir is a mount point. A
	// restore has to rename the data directory, which is impossible for a mount point.
	innerFolder = "data"
)

// The variables in node.conf and frontend.conf as the Debian package installs them.
var (
	packagedNode = map[string]string{
		"DEMSD_ID": "n1", "DEMSD_LISTEN": ":7000", "DEMSD_PEERS": "n1=10.0.0.1:7000,n2=10.0.0.2:7000,n3=10.0.0.3:7000",
	}
	packagedFrontEnd = map[string]string{
		"DEMSD_ID": "fe1", "DEMSD_LISTEN": "127.0.0.1:8080", "DEMSD_NODES": "10.0.0.1:7000,10.0.0.2:7000,10.0.0.3:7000",
	}
)

// config is the content of node.conf, frontend.conf and demsctl.conf. A file that is missing, or still has the
// variables that the package installed, is represented as "".
type config struct{ node, frontEnd, client input.EnvFile }

func (h *Host) readConfig() (*config, error) {
	var failures error
	read := func(path string, packaged map[string]string) input.EnvFile {
		file, err := input.ReadEnvFile(h.Root + path)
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

// setURL sets the URL in frontend.conf and demsctl.conf to that of domain, with the front end's port.
func (c *config) setURL(domain string) {
	address := "https://" + strings.TrimSuffix(net.JoinHostPort(domain, portOf(c.frontEnd.Get("DEMSD_LISTEN"))), ":443")
	c.frontEnd = c.frontEnd.With(map[string]string{"DEMSD_URL": address})
	c.client = c.client.With(map[string]string{"DEMS_ENDPOINTS": address})
}

// domains returns the domains that the front end serves: those of its ACME certificate, or else the host of its URL.
func (c *config) domains() []string {
	if parsed, err := url.Parse(c.url()); err == nil && !c.usesACME() {
		return []string{parsed.Hostname()}
	}
	return input.List(c.frontEnd.Get("DEMSD_ACME_DOMAIN"))
}

// checkPort80 returns an error if the front end uses ACME but does not serve port 80. A cluster of several servers
// needs that port, because the CA's challenge may reach any of them, and on port 443 only the server that placed the
// order can respond.
func (c *config) checkPort80() error {
	if c.usesACME() && c.frontEnd.Get("DEMSD_REDIRECT_LISTEN") == "" {
		return errors.New("a cluster of several servers needs port 80 to renew its certificates: run demsd setup " +
			"--redirect-listen :80")
	}
	return nil
}

// roots returns the root certificates that demsctl trusts, or nil if it uses the system's.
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
		return inner // a purge of the package has removed node.conf, and DEMSD_DATA_DIR with it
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

// newFile returns a configuration file for command that contains only an introductory comment.
func newFile(command string) input.EnvFile {
	return input.EnvFile(fmt.Sprintf("# The flags of %[1]s as variables; %[1]s --help has them all.\n", command))
}

// nodeVariables returns the variables for node.conf. Node id listens on listen, is reached by the other nodes at
// address, and has its data in dir. DEMSD_PEERS lists only this node, because it finds the others in the members file.
func (h *Host) nodeVariables(id cluster.NodeID, address, listen, dir string) map[string]string {
	if dir == h.Root+dataDir { // the systemd unit already sets this default
		dir = ""
	}
	return map[string]string{
		"DEMSD_ID": string(id), "DEMSD_LISTEN": listen, "DEMSD_PEERS": peerOf(id, address), "DEMSD_DATA_DIR": dir,
	}
}

func peerOf(id cluster.NodeID, address string) string { return string(id) + "=" + address }

// frontEndVariables returns the variables that give a front end its ID, and connect it to the local node.
func (c *config) frontEndVariables() map[string]string {
	return map[string]string{"DEMSD_ID": frontEndOf(c.nodeID()), "DEMSD_NODES": localAddress(c.node.Get("DEMSD_LISTEN"))}
}

// frontEndOf returns the ID of the front end beside a node: fe2 for n2.
func frontEndOf(id cluster.NodeID) string { return "fe" + strings.TrimPrefix(string(id), "n") }

// write replaces the configuration file at path with wanted, unless that equals found, its current content.
func (h *Host) write(path string, mode fs.FileMode, found, wanted input.EnvFile) error {
	if found == wanted {
		return nil
	}
	return durable.Write(h.Root+path, mode, []byte(wanted))
}

// edit sets the variable name to value, both in *file and in the configuration file at path.
func (h *Host) edit(path string, file *input.EnvFile, name, value string) error {
	found := *file
	*file = found.With(map[string]string{name: value})
	return h.write(path, 0o644, found, *file)
}
