package main

import (
	"cmp"
	"context"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"dems"
	"dems/access"
	"dems/cluster"
	"dems/cmd/demsd/internal/logqueue"
	"dems/cmd/demsd/internal/production"
	"dems/internal/program/commandline"
	"dems/internal/program/input"
	"dems/internal/program/safetext"
	"dems/internal/stored/durable"
	"dems/internal/wait"
	"dems/node/storage"
	"dems/transport"
)

const defaultListen = "127.0.0.1:8080"

// dev is a development cluster, as run by demsd dev. Its nodes and front ends are child processes that run this binary.
type dev struct {
	listen, dataDir, cities string
	nodes, frontEnds        int
	auth                    bool   // clients need tokens
	authGiven               bool   // --auth was passed; otherwise restored data turns it on
	mail                    bool   // email is saved in the data directory
	citiesGiven             bool   // --cities was passed; otherwise an existing directory's cities are used
	level, format           string // --log-level and --log-format
	initialLevel            int
	cityLogs                cityLogFlags
	electionTimeout         electionTimeoutFlag
	admission               frontEndFlags // only the fields of addAdmissionFlags are used
	stdout, stderr          io.Writer

	cityGiven bool // --city or --zone was passed
	cityFlag  commandline.RepeatedFlag
	ownCities production.Cities // parsed from cityFlag, or taken from dev.json
	city      dems.City         // the first of them
	zone      string            // from --zone or dev.json; "" unless the cluster is to have the settings of demsd setup
	isPending bool              // the cluster is new, and has not been given those settings yet
}

func newDevCommand() *cobra.Command {
	d := &dev{}
	command := &cobra.Command{
		Use:   "dev",
		Short: "Run a complete cluster on this machine, for development",
		Long: `Run a complete cluster on this machine, for development and for trying DEMS out. Each node and front
end is a separate process. The command creates their certificates, prints "ready: URL" once the
cluster responds, and restarts any process that exits. The data is kept, so the next start with the
same --data-dir continues where the last one stopped. The terminal shows elections, crashes,
convictions and replacements. Each process has its full log in a subdirectory of --data-dir.

By default, the cluster has three sample cities, keeps past events with short IDs on sale, and
limits how many events a customer can book each month outside their home city.

To develop under the same rules as in production, pass --city and --zone when you create the
cluster. It then gets the same settings as a server set up with demsd setup: it has one city with a
time zone, has no monthly limit, and stops sales when an event ends. You do not need these
flags when you restart the cluster, and a restart never resets settings that you have changed. To
let visitors browse without signing in, as they can in production, also pass --public-events.

If the data was restored from a backup, the cluster requires tokens, because it may have real guests'
names and valid ticket codes. To let every user of this machine in, pass --auth=false.

The cluster works as long as a majority of its nodes start successfully. If a node fails to start,
the command explains why and how to repair it. You can make nodes misbehave on purpose with demsctl
fault and demsctl drill.

Each node stores its data in a subdirectory of --data-dir that is named after the node. If you add a
node to the cluster and store its data in the same way, demsd dev also starts that node the next
time you run it, unless another process is using the subdirectory. The command never starts a node
that you have removed.`,
		Example: `  demsd dev
  demsd dev --city BRS=Bristol --zone Europe/London
  demsd dev --mail
  demsd dev --frontends 2
  demsd dev --listen 127.0.0.1:0 --nodes 5 --data-dir /tmp/dems`,
		RunE: func(command *cobra.Command, _ []string) error {
			d.level, d.format = command.Flag("log-level").Value.String(), logFormat(command)
			d.authGiven = command.Flags().Changed("auth")
			d.citiesGiven = command.Flags().Changed("cities")
			d.cityGiven = command.Flags().Changed("city") || command.Flags().Changed("zone")

			ignoreSIGPIPE()
			stdout := logqueue.New(afterLog{command.OutOrStdout()}, droppedLines.Inc)
			defer stdout.Flush()
			d.stdout, d.stderr = stdout, command.ErrOrStderr()

			ctx, stop := commandline.UntilHangup(command.Context())
			defer stop()
			return d.run(ctx)
		},
	}
	set := command.Flags()
	set.StringVar(&d.listen, "listen", defaultListen,
		"HOST:PORT for the API and the console; additional front ends use the next ports; port 0 picks free ones")
	set.StringVar(&d.dataDir, "data-dir", "dems-data", "the directory for the cluster's data")
	set.BoolVar(&d.auth, "auth", false,
		"require tokens, signed with pki/tokens.key in --data-dir; --issuers implies this flag, and it is the default for restored data")
	set.BoolVar(&d.mail, "mail", false,
		"let guests sign in by email; prints sign-in codes, and saves email in mail/ in --data-dir instead of sending it; "+
			"implies --auth and --public-events")
	set.IntVar(&d.nodes, "nodes", 3, "the number of nodes in a new cluster, 1 to 9; pass the same number when you restart it")
	set.IntVar(&d.frontEnds, "frontends", 1, "the number of front ends, 1 to 9; if one fails, clients use another")
	set.StringVar(&d.cities, "cities", dems.DefaultCities().String(),
		"the cities of a new cluster; an existing or restored cluster keeps its own")
	commandline.Accumulate(set, "cities")
	d.cityFlag.Kind = "string"
	set.Var(&d.cityFlag, "city",
		"create a new cluster with just this city, such as BRS=Bristol, and the same settings as demsd setup; "+
			"repeat the flag for more cities; requires --zone")
	set.StringVar(&d.zone, "zone", "", "the time zone of every --city, such as Europe/London")
	d.admission.addAdmissionFlags(command)
	addLevelFlag(command, &d.initialLevel)
	d.cityLogs.add(command)
	d.electionTimeout.add(command)
	return command
}

// devMarker is the content of dev.json, which records the flags that the data directory was created with.
type devMarker struct {
	Version int    `json:"version"`
	Nodes   int    `json:"nodes"`
	Cities  string `json:"cities"`

	// City and Zone are set if the directory was created with --city and --zone.
	City dems.City `json:"city,omitzero"`
	Zone string    `json:"zone,omitzero"`
	// IsPending is true from the creation of the directory until the new cluster has its settings.
	IsPending bool `json:"pending,omitzero"`
}

func (d *dev) run(ctx context.Context) error {
	if err := d.check(); err != nil {
		return usageError{err}
	}
	lock, err := d.prepare(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = lock.Close() }() // the children, which inherit the lock, have exited by then
	if err := d.protectRestored(); err != nil {
		return err
	}
	frontEnds, err := freeAddresses(ctx, d.listen, d.frontEnds)
	if err != nil {
		return err
	}
	l, err := d.planLayout(ctx)
	if err != nil {
		return err
	}
	if err := d.listNodes(l); err != nil {
		return err
	}
	executable, err := os.Executable()
	if err != nil {
		return fmt.Errorf("find the demsd binary: %w", err)
	}
	threads := threadsEach(len(l.own)+len(frontEnds), runtime.GOMAXPROCS(0))
	children := &supervisor{executable, []*os.File{lock}, threads}
	if d.mail {
		stop, err := d.showSignInCodes(children)
		if err != nil {
			return err
		}
		defer stop()
	}
	return d.supervise(ctx, children, frontEnds, l)
}

// protectRestored turns on --auth if any node's data comes from a backup. Each node's directory records that
// permanently, so it also applies to later starts, and to directories that an earlier version has used.
func (d *dev) protectRestored() error {
	if d.auth || d.authGiven {
		return nil
	}
	entries, err := os.ReadDir(d.dataDir)
	if err != nil {
		return fmt.Errorf("data directory: %w", err)
	}

	d.auth = slices.ContainsFunc(entries, func(entry os.DirEntry) bool {
		return storage.IsRestored(filepath.Join(d.dataDir, entry.Name()))
	})
	if d.auth {
		_, err = fmt.Fprintln(d.stderr, "This data was restored from a backup, so clients need tokens.")
	}
	return err
}

// listNodes writes the file dev.nodes, which lists the nodes that dev runs. Drills read it to learn which nodes dev
// restarts. For every other member, it prints a message on standard error.
func (d *dev) listNodes(l *layout) error {
	var own []byte
	for _, id := range slices.Sorted(maps.Keys(l.addresses)) {
		if slices.Contains(l.own, id) {
			own = fmt.Appendln(own, id)
			continue
		}

		_, err := fmt.Fprintf(d.stderr, "dev does not run %s, the member at %s: %s is missing or in use.\n",
			id, l.addresses[id], d.nodeDir(id))
		if err != nil {
			return err
		}
	}

	if err := durable.Write(filepath.Join(d.dataDir, "dev.nodes"), 0o644, own); err != nil {
		return fmt.Errorf("data directory: %w", err)
	}
	return nil
}

// supervise starts all processes, prints the "ready:" line, and keeps the processes running until ctx is done or the
// start fails. It then stops the front ends first, and the nodes last. It returns the reason why the cluster could not
// start, or nil if ctx is done.
func (d *dev) supervise(ctx context.Context, s *supervisor, frontEnds []string, l *layout) error {
	// The nodes have their own context, so that they keep running until the front ends have finished their requests.
	running, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	nodesRunning, stopNodes := context.WithCancel(context.WithoutCancel(ctx))
	defer stopNodes()
	start := newStartup(d, l, frontEnds)
	if d.auth {
		signer, err := access.LoadSigner(d.tokenKey())
		if err != nil {
			return err
		}
		if start.token, err = signer.Sign(access.Identity{Role: access.Operator, Name: "dev"}, time.Hour); err != nil {
			return err
		}
	}
	failIf := func(err error) {
		if err != nil {
			fail(err)
		}
	}
	var nodes, others sync.WaitGroup
	for _, id := range l.own {
		nodes.Go(func() {
			err := s.keepRunning(nodesRunning, running, d.nodeProcess(id, l), start.nodeFailed)
			switch {
			case errors.Is(err, errRemovedWhileRunning):
				err = start.nodeLeft(id)
			case errors.Is(err, errCopy):
				err = start.nodeIsCopy(err)
			}
			failIf(err)
		})
	}
	for i, listen := range frontEnds {
		p := d.frontEndProcess(i, listen, l)
		others.Go(func() { failIf(s.keepRunning(running, running, p, start.frontEndFailed)) })
	}
	others.Go(func() {
		fmt.Fprintf(d.stderr, "The full logs are in %s\n", filepath.Join(d.dataDir, "*", "log"))
		failIf(start.awaitReady(running))
		newNews(d, l.own).follow(running)
	})
	<-running.Done()
	others.Wait()
	stopNodes()
	nodes.Wait()
	if ctx.Err() != nil {
		return nil
	}
	return context.Cause(running)
}

func (d *dev) check() error {
	if d.nodes < 1 || d.nodes > 9 {
		return fmt.Errorf("--nodes %d: use 1 to 9", d.nodes)
	}
	if d.frontEnds < 1 || d.frontEnds > 9 {
		return fmt.Errorf("--frontends %d: use 1 to 9", d.frontEnds)
	}
	if err := checkLevel(d.initialLevel); err != nil {
		return err
	}
	if err := d.admission.checkAdmission(); err != nil {
		return err
	}
	if d.admission.issuers != "" {
		d.auth = true // identity providers are useful only if tokens are required
	}
	if d.mail {
		d.auth = true
		d.admission.serving.PublicEvents = true
	}
	if d.dataDir == "" {
		return errors.New("--data-dir is required")
	}
	folder, err := filepath.Abs(d.dataDir) // drills recognise the processes by this path in their arguments
	if err != nil {
		return err
	}
	d.dataDir = folder
	if err := d.checkCity(); err != nil {
		return err
	}
	cities, err := parseCities(d.cities)
	if err != nil {
		return fmt.Errorf("--cities: %w", err)
	}
	d.cities = cities.String()
	isLocal, err := isLoopback(d.listen)
	if err == nil && !isLocal {
		err = fmt.Errorf("--listen %s can be reached from other machines, but a development cluster must be local "+
			"to this one",
			d.listen)
	}
	return err
}

// prepare creates the data directory, dev.json and the certificates, or checks the existing ones. No other cluster can
// use the directory until the caller closes lock.
func (d *dev) prepare(ctx context.Context) (lock *os.File, err error) {
	if err := os.MkdirAll(d.dataDir, 0o700); err != nil {
		return nil, fmt.Errorf("data directory: %w", err)
	}
	if lock, err = storage.Lock(ctx, d.dataDir); err != nil {
		return nil, fmt.Errorf("%w, or choose another --data-dir", err)
	}
	if err := d.checkMarker(); err != nil {
		return nil, errors.Join(err, lock.Close())
	}
	if err := d.makeCertificates(); err != nil {
		return nil, errors.Join(err, lock.Close())
	}
	return lock, nil
}

// checkMarker returns an error if the flags contradict the existing data directory. Where a flag for the cities was
// omitted, it takes the value from the directory. It writes dev.json if the file is missing or out of date.
func (d *dev) checkMarker() error {
	marked, err := d.readMarker(d.markerFile())
	if err != nil {
		return err
	}

	if marked == (devMarker{}) {
		if err := d.checkRestored(); err != nil {
			return err
		}
	}

	have := cmp.Or(marked, d.marker())
	have.Cities = d.storedCities(marked.Cities)
	switch {
	case have.Cities == "":
		if err := checkCommas(d.cities); err != nil {
			return usageError{fmt.Errorf("--cities: %w", err)}
		}
		have.Cities = d.cities
	case !d.citiesGiven || d.cities == d.storedTopology().Cities:
		// The nodes get the cities that their directories were created with. That also applies if --cities lists the
		// cluster's current cities, which differ from those after demsctl city add.
		d.cities = have.Cities
	}

	if err := d.reconcileCity(marked, have.Cities); err != nil {
		return err
	}
	d.decidePending(marked)
	have.City = d.city
	have.Zone = d.zone
	have.IsPending = d.isPending

	if have != d.marker() {
		return d.mismatch(have)
	}
	if have == marked {
		return nil
	}
	return d.writeMarker()
}

func (d *dev) markerFile() string { return filepath.Join(d.dataDir, "dev.json") }

func (d *dev) writeMarker() error {
	encoded, err := json.Marshal(d.marker())
	if err != nil {
		return err
	}
	if err := durable.Write(d.markerFile(), 0o644, append(encoded, '\n')); err != nil {
		return fmt.Errorf("data directory: %w", err)
	}
	return nil
}

// checkRestored rejects a first start if a backup was restored for some nodes, but not for a majority of --nodes. Such
// a start would fail, and would leave the wrong number of nodes in dev.json.
func (d *dev) checkRestored() error {
	var restored, missing []string
	for i := range d.nodes {
		id := d.nodeID(i)
		dir := filepath.Join(d.dataDir, id)
		if _, err := os.Stat(filepath.Join(dir, "node.json")); err == nil {
			return nil // this node has run before, so the directory is not freshly restored
		}

		if hasData(dir) {
			restored = append(restored, id)
		} else {
			missing = append(missing, id)
		}
	}
	if len(restored) == 0 || len(restored) > len(missing) {
		return nil
	}

	advice := "run demsd restore with the same backup for " + strings.Join(missing, ", ")
	if last := len(restored) - 1; restored[last] == d.nodeID(last) { // --nodes N always means n1 to nN
		advice = fmt.Sprintf("start with --nodes %d, or %s", len(restored), advice)
	}
	return fmt.Errorf("%s holds a restored backup only for %s of %d nodes; nothing was changed: %s",
		d.dataDir, strings.Join(restored, ", "), d.nodes, advice)
}

// mismatch returns an error that lists the flags for which have, the settings of the data directory, differs from the
// command line.
func (d *dev) mismatch(have devMarker) error {
	var flags, commands []string
	if have.Nodes != d.nodes {
		flags = append(flags, fmt.Sprint("--nodes ", have.Nodes))
		commands = append(commands, "demsctl cluster add or remove")
	}
	if have.Cities != d.cities {
		flags = append(flags, "--cities "+safetext.ShellWord(have.Cities))
		commands = append(commands, "demsctl city add")
	}

	if len(flags) == 0 {
		return fmt.Errorf("dev.json in %s has version %d: use the version "+
			"of demsd that created it", d.dataDir, have.Version)
	}
	return fmt.Errorf("%s was created for %s; start with that or with another --data-dir (to change a running "+
		"cluster, use %s)", d.dataDir, strings.Join(flags, " "), strings.Join(commands, ", and "))
}

func (d *dev) marker() devMarker {
	return devMarker{Version: 1, Nodes: d.nodes, Cities: d.cities, City: d.city, Zone: d.zone, IsPending: d.isPending}
}

// readMarker reads dev.json. It returns the zero marker if there is none.
func (d *dev) readMarker(file string) (devMarker, error) {
	data, err := input.ReadFile(file)
	if errors.Is(err, os.ErrNotExist) {
		return devMarker{}, nil
	}
	if err != nil {
		return devMarker{}, fmt.Errorf("data directory: %w", err)
	}

	var marker devMarker
	err = json.Unmarshal(data, &marker)
	if err == nil && marker.Cities == "" {
		err = errors.New("no cities")
	}
	if err != nil {
		expected, _ := json.Marshal(d.marker()) // cannot fail, because check has validated the flags
		return devMarker{}, fmt.Errorf("%s is damaged (%w); start with another --data-dir, or restore the file: "+
			"for the current flags, it would contain %s", file, err, expected)
	}
	return marker, nil
}

func (d *dev) nodeDir(id cluster.NodeID) string { return filepath.Join(d.dataDir, string(id)) }

func (d *dev) pkiDir() string { return filepath.Join(d.dataDir, "pki") }

func (d *dev) tokenKey() string { return filepath.Join(d.pkiDir(), defaultTokenKey+".key") }

func (d *dev) nodeID(i int) string     { return "n" + strconv.Itoa(i+1) }
func (d *dev) frontEndID(i int) string { return "fe" + strconv.Itoa(i+1) }

// makeCertificates creates the CA and the certificates of all nodes and front ends, unless they exist already.
func (d *dev) makeCertificates() error {
	var wanted []identity
	for i := range d.frontEnds {
		wanted = append(wanted, identity{transport.RoleFrontEnd, d.frontEndID(i)})
	}
	topology := d.storedTopology()
	for _, id := range topology.Nodes(cluster.Joining, cluster.Joined, cluster.Leaving) {
		wanted = append(wanted, identity{transport.RoleNode, string(id)})
	}
	return certificateStore{authorityDir: d.pkiDir(), dir: d.pkiDir()}.complete(io.Discard, wanted)
}

// freeAddresses returns count TCP addresses with consecutive ports, beginning at listen. If the port of listen is 0, it
// picks any free ports. It fails if a port stays in use for two seconds, which gives the processes of a cluster that
// was just killed time to exit.
func freeAddresses(ctx context.Context, listen string, count int) ([]string, error) {
	addresses := make([]string, 0, count)
	host, port, err := net.SplitHostPort(listen)
	for err == nil && len(addresses) < count {
		listen = net.JoinHostPort(host, port)
		var listener net.Listener
		err = wait.While(ctx, syscall.EADDRINUSE, 2*time.Second, func() (err error) {
			listener, err = net.Listen("tcp", listen)
			return err
		})
		if err != nil {
			break
		}
		defer listener.Close() // held until the function returns, so that port 0 yields different ports
		addresses = append(addresses, listener.Addr().String())
		if port != "0" {
			port = strconv.Itoa(listener.Addr().(*net.TCPAddr).Port + 1)
		}
	}
	if err != nil {
		return nil, fmt.Errorf("listen on %s: %w; choose another --listen", listen, err)
	}
	return addresses, nil
}

// nodeProcess describes the process of node id. The arguments are computed at each start, so a node whose address was
// changed in the cluster uses the new address after its next restart.
func (d *dev) nodeProcess(id cluster.NodeID, l *layout) process {
	args := func() []string {
		now := d.storedTopology()
		var peers []string
		for _, peer := range slices.Sorted(maps.Keys(l.addresses)) {
			peers = append(peers, string(peer)+"="+l.addressIn(&now, peer))
		}

		listen := l.addressIn(&now, id)
		if isLocal, _ := isLoopback(listen); !isLocal { // never listen where other machines can connect
			listen = l.addresses[id]
		}
		return []string{
			"node", "--id", string(id), "--data-dir", d.nodeDir(id), "--listen", listen,
			"--peers", strings.Join(peers, ","), "--pki-dir", d.pkiDir(), "--cities", d.cities,
			"--city-log-max-size", strconv.FormatInt(int64(d.cityLogs.maxSize), 10),
			"--no-city-logs=" + strconv.FormatBool(d.cityLogs.off),
			"--level", strconv.Itoa(d.initialLevel), "--log-level", d.level, "--log-format", d.format, "--enable-faults",
			"--election-timeout", d.electionTimeout.String(),
			"--literal-cities", // checkMarker has already checked the cities for missing commas
		}
	}
	return process{name: string(id), dir: d.nodeDir(id), args: args}
}

// frontEndProcess describes the process of the front end with index i. The arguments are computed at each start, so
// they list the nodes that are members at that time.
func (d *dev) frontEndProcess(i int, listen string, l *layout) process {
	dir := filepath.Join(d.dataDir, d.frontEndID(i))
	args := func() []string {
		now := d.storedTopology()
		var nodes []string
		for _, id := range now.Nodes(cluster.Joined, cluster.Leaving) {
			nodes = append(nodes, l.addressIn(&now, id))
		}

		args := []string{"frontend", "--id", d.frontEndID(i), "--listen", listen, "--nodes", strings.Join(nodes, ","),
			"--pki-dir", d.pkiDir(), "--pid-dir", dir, "--log-level", d.level, "--log-format", d.format, "--enable-faults"}
		if !d.auth {
			args = append(args, "--no-authentication")
		}
		return append(args, d.admission.admissionArgs()...)
	}

	// When many visitors poll for events, the front end does nearly all the work. With only one thread, it would leave
	// the second processor of a small machine idle.
	p := process{name: d.frontEndID(i), dir: dir, args: args, minThreads: min(2, runtime.GOMAXPROCS(0))}
	p.environment = d.mailEnvironment(listen)
	if d.isPending {
		p.environment = append(p.environment, pendingMarkerVariable+"="+d.markerFile())
	}
	return p
}
