package host

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"strings"

	"dems"
	"dems/node/storage"
)

// checkExisting returns an error if the machine's existing configuration, keys or data do not allow this setup, for
// example because it belongs to a manually deployed cluster, or has the data of another city. It also sets s.isEmpty
// and s.startsOver.
func (s *setup) checkExisting() error {
	stored, err := storage.StoredCities(s.dataFolder(s.found))
	if err != nil {
		return err
	}

	s.isEmpty = !holdsCluster(s.dataFolder(s.found))

	const advice = "demsd setup can only manage servers that were set up with it or with demsd join; see " +
		"docs/operating/deploy.md"
	node, frontEnd := s.found.node, s.found.frontEnd
	isMember := s.has(authorityKey) && s.isOneOfSeveral()
	switch {
	case s.record.IsNewcomer():
		return fmt.Errorf("this server was removed, or has started to join a cluster: run demsd invite and demsd "+
			"join.\n"+
			"If you no longer want it to join, purge the package, and move %s and %s elsewhere", configDir, dataDir)
	case node != "" && !s.found.hasOneNode() && !isMember:
		return fmt.Errorf("%s lists nodes other than this machine's: %s", nodeConf, advice)
	case frontEnd != "" && !s.found.usesOwnNode() && !isMember:
		return fmt.Errorf("%s lists nodes other than this machine's: %s", frontEndConf, advice)
	case s.has(pkiDir+"/ca.crt") && !s.has(authorityDir):
		return fmt.Errorf("%s contains certificates whose CA is not in %s: %s", pkiDir, authorityDir, advice)
	case stored != "" && node == "" && !s.has(authorityKey):
		return fmt.Errorf("%[1]s contains data, but %[2]s has no keys for it. To keep every sale, run\n  demsd "+
			"recover --data-dir %[1]s --to last.backup\n"+
			"Then move the directory elsewhere, run demsd setup, and restore that backup",
			s.dataFolder(s.found), authorityDir)
	case s.isOneOfSeveral() && (s.NewKeys || s.StartOver):
		return errors.New("this server is one of several, but --new-keys and --start-over are only for a single " +
			"server; see docs/operating/server-recovery.md")
	case s.isOneOfSeveral() && s.isEmpty:
		return lostFolderError(s.record, s.dataFolder(s.found))
	case s.isMailStep():
		return s.prepareMailStep()
	case s.isEmpty:
		return s.checkMayBootstrap()
	case s.StartOver:
		return fmt.Errorf("--start-over never deletes data: first stop the "+
			"services, and move %s elsewhere", s.dataFolder(s.found))
	}

	cities, err := dems.ParseCities(stored)
	if err != nil {
		return err
	}

	// Only the last city has to exist. Version 0.10.0 ignored the others, and the same command must still work on a server
	// that it has set up. production.Prepare says how to add them.
	last := s.Cities[len(s.Cities)-1].City
	if !cities.Has(last) {
		return fmt.Errorf("this server was set up for %s: pass that city with --city; to add another, use demsctl "+
			"city add", stored)
	}
	if !cities.Has(s.Manager.City) {
		s.Manager.City = last
	}
	return nil
}

// usesOwnNode reports whether the front end's DEMSD_NODES is a single address that can be the local node's. If the node
// listens on all interfaces, any host with the same port counts.
func (c *config) usesOwnNode() bool {
	named, listen := c.frontEnd.Get("DEMSD_NODES"), c.node.Get("DEMSD_LISTEN")
	return named == listen || named == localAddress(listen) || listen == ":"+portOf(named)
}

// checkMayBootstrap is called if the data directory holds no cluster. It returns an error if the server has had a
// cluster before, because the cause may be a disk that is not mounted, and an empty cluster must not silently take the
// place of the real one. The operator can ask for a new cluster with --start-over, or by passing only cities with
// different three-letter prefixes.
func (s *setup) checkMayBootstrap() error {
	former, err := dems.ParseCities(s.found.node.Get("DEMSD_CITIES"))
	hasOtherPrefix := err == nil && !s.Cities.Overlap(former)
	s.startsOver = s.record.Exists && (s.StartOver || hasOtherPrefix)

	// A record with a node but no members is not a lost cluster. An earlier setup was killed, and its node may still be
	// bootstrapping.
	isBootstrapping := s.record.Node != "" && len(s.record.Members) == 0
	if !s.record.Exists || s.startsOver || isBootstrapping {
		return nil
	}
	return fmt.Errorf("this server was set up before, but its data is not in %s: mount its disk, or move the "+
		"directory back.\n"+
		"If the data is lost, run demsd recover --backups %s --log %s --to latest.backup, and then "+
		"demsd restore --in-place --from latest.backup. If there is no log, restore the newest backup.\n"+
		"To start without any data, add --start-over",
		s.dataFolder(s.found), backupDir, archiveDir)
}

// wantedConfig returns the configuration that this setup will write. Defaults are added only to new files, so running
// setup again keeps the operator's edits.
func (s *setup) wantedConfig() *config {
	c := *s.found

	if c.node == "" {
		id := firstNode
		address, listen := s.NodeListen, s.NodeListen
		if former := s.record.Members[s.record.Node]; former != "" {
			// A purge of the package has removed node.conf, but the node's ID and address are still recorded.
			id = s.record.Node
			address, listen = former, listenAddress(former)
		}
		c.node = newFile("demsd node").With(s.nodeVariables(id, address, listen, s.dataFolder(s.found)))
	}
	if s.isEmpty {
		c.node = c.node.With(map[string]string{"DEMSD_CITIES": s.Cities.String()})
	}

	if c.frontEnd == "" {
		c.frontEnd = newFile("demsd frontend").With(c.frontEndVariables()).With(map[string]string{
			"DEMSD_LISTEN": ":443", "DEMSD_REDIRECT_LISTEN": ":80", "DEMSD_PUBLIC_EVENTS": "true",
		})
	}
	c.frontEnd = c.frontEnd.With(s.frontEndChanges())
	s.addSignInBudget(&c)

	if c.client == "" {
		c.client = newFile("demsctl").With(map[string]string{"DEMS_KEY": s.Root + tokenKey})
	}
	c.client = c.client.With(map[string]string{
		"DEMS_CA_FILE": cmp.Or(s.CAFile, c.client.Get("DEMS_CA_FILE")),
		"DEMS_SOCKET":  s.socket(&c),
	})
	c.setURL(s.Domains[0])
	return &c
}

// frontEndChanges returns the final value of each variable that this run sets in frontend.conf. Setting a variable
// twice would move its line, and the changed file would restart the front end for nothing.
func (s *setup) frontEndChanges() map[string]string {
	changes := s.certificateVariables()
	maps.Copy(changes, s.FrontEnd)
	if s.certbotHook() != "" {
		for name, path := range certbotCopies {
			changes[name] = s.Root + path
		}
	}
	for _, file := range s.mailCopies() {
		if file.content != nil {
			changes[file.variable] = s.Root + file.path
		}
	}
	return changes
}

// certificateVariables returns the changes to frontend.conf that select where the HTTPS certificate comes from: the
// operator's files, or ACME. The value "" removes a variable.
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
		changes["DEMSD_ACME_ACCEPT_TERMS"] = "true" // checkTerms gets the consent before any file is written
		changes["DEMSD_ACME_DOMAIN"] = strings.Join(s.Domains, ",")
	}
	return changes
}
