package host

import (
	"cmp"
	"crypto/x509"
	"errors"
	"fmt"
	"maps"
	"net"
	"strings"

	"dems"
	"dems/internal/program/envfile"
	"dems/internal/program/input"
	"dems/internal/stored/keyfile"
	"dems/node/storage"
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
	return cmp.Or(c.node.Get("DEMSD_DATA_DIR"), h.Root+dataDir)
}

func (h *Host) socket(c *config) string {
	return cmp.Or(c.frontEnd.Get("DEMSD_SOCKET"), h.Root+socketPath)
}

// checkFits refuses a machine that has another purpose, or the data of another city.
func (s *setup) checkFits() error {
	stored, err := storage.StoredCities(s.dataFolder(s.found))
	if err != nil {
		return err
	}

	s.isEmpty = !holdsCluster(s.dataFolder(s.found))

	const advice = "setup is only for one server with one node; see docs/operating/deploy.md"
	node, frontEnd := s.found.node, s.found.frontEnd
	isLoneN1 := s.found.hasOneNode() && node.Get("DEMSD_ID") == "n1"
	switch {
	case node != "" && !isLoneN1:
		return fmt.Errorf("%s names other nodes than n1: %s", nodeConf, advice)
	case frontEnd != "" && frontEnd.Get("DEMSD_NODES") != node.Get("DEMSD_LISTEN"):
		return fmt.Errorf("%s names other nodes than this machine's: %s", frontEndConf, advice)
	case s.has(pkiDir+"/ca.crt") && !s.has(authorityDir):
		return fmt.Errorf("%s has certificates whose authority is not in %s: %s", pkiDir, authorityDir, advice)
	case stored != "" && node == "":
		return fmt.Errorf("%s has data that was not set up here: move it away, and restore a backup after the setup", dataDir)
	case s.isEmpty:
		return s.checkMayFound()
	}

	cities, err := dems.ParseCities(stored)
	if err == nil && !cities.Has(s.City.City) {
		return fmt.Errorf("this server was set up for %s: name that in --city; demsctl city add adds another", stored)
	}
	return err
}

// checkMayFound refuses to open an empty box office in the place of one whose folder is missing. Other letters show
// that the operator wants a new one.
func (s *setup) checkMayFound() error {
	former, err := dems.ParseCities(s.found.node.Get("DEMSD_CITIES"))
	hasOtherLetters := err == nil && !former.Has(s.City.City)
	if !s.has(membersFile) || !s.wasFinished() || s.StartOver || hasOtherLetters {
		return nil
	}
	return fmt.Errorf("this server was set up before, but its data is not in %s: mount its disk, or put the folder back.\n"+
		"If it is lost, run demsd restore --in-place with the newest backup. To begin without any data, add --start-over",
		s.dataFolder(s.found))
}

// wantedConfig returns the files as they shall be. Defaults go only into new files, so a repetition keeps what
// the operator has edited.
func (s *setup) wantedConfig() *config {
	const heading = "# The flags of %[1]s as variables; %[1]s --help has them all.\n"
	c := *s.found

	if c.node == "" {
		c.node = envfile.File(fmt.Sprintf(heading, "demsd node")).With(map[string]string{
			"DEMSD_ID": "n1", "DEMSD_LISTEN": s.NodeListen, "DEMSD_PEERS": "n1=" + s.NodeListen,
		})
	}
	if s.isEmpty {
		c.node = c.node.With(map[string]string{"DEMSD_CITIES": dems.Cities{s.City}.String()})
	}

	if c.frontEnd == "" {
		c.frontEnd = envfile.File(fmt.Sprintf(heading, "demsd frontend")).With(map[string]string{
			"DEMSD_NODES": c.node.Get("DEMSD_LISTEN"), "DEMSD_LISTEN": ":443", "DEMSD_REDIRECT_LISTEN": ":80",
			"DEMSD_PUBLIC_EVENTS": "true",
		})
	}
	c.frontEnd = c.frontEnd.With(s.certificateVariables()).With(s.FrontEnd)
	_, port, _ := net.SplitHostPort(c.frontEnd.Get("DEMSD_LISTEN")) // checkFrontEnd refuses a wrong one
	url := "https://" + strings.TrimSuffix(net.JoinHostPort(s.Domain, port), ":443")
	c.frontEnd = c.frontEnd.With(map[string]string{"DEMSD_URL": url})

	if c.client == "" {
		c.client = envfile.File(fmt.Sprintf(heading, "demsctl")).With(map[string]string{"DEMS_KEY": s.Root + tokenKey})
	}
	c.client = c.client.With(map[string]string{
		"DEMS_ENDPOINTS": url, "DEMS_CA_FILE": cmp.Or(s.CAFile, c.client.Get("DEMS_CA_FILE")),
		"DEMS_SOCKET": s.socket(&c),
	})
	return &c
}

// certificateVariables returns the changes that choose between files and an authority.
func (s *setup) certificateVariables() map[string]string {
	found, changes := s.found.frontEnd, map[string]string{}
	switch {
	case s.FrontEnd["DEMSD_TLS_CERT"] != "":
		for name := range found.Values() {
			if strings.HasPrefix(name, "DEMSD_ACME_") {
				changes[name] = ""
			}
		}
	case s.AcceptsTerms || found.Get("DEMSD_TLS_CERT") == "":
		changes["DEMSD_TLS_CERT"], changes["DEMSD_TLS_KEY"] = "", ""
		changes["DEMSD_ACME_ACCEPT_TERMS"] = "true" // checkTerms comes before any file is written
		changes["DEMSD_ACME_DOMAIN"] = s.Domain
	}
	return changes
}
