package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/dustin/go-humanize"

	"dems/test/compare/internal/arrivals"
	"dems/test/compare/internal/costly"
	"dems/test/compare/internal/rush"
)

// shortDuration is the default duration of runs that consist of many measurements.
const shortDuration = 2 * time.Second

// settings is what the command line says.
type settings struct {
	duration    time.Duration
	connections int
	events      int
	dir         string
	bin         string
	read        string
	json        bool
	rounds      int
	kills       int

	against, againstBin string
	only                []string // of parts; nil: all

	orders, places bool

	rush    bool
	shapes  shapes
	peers   []string
	profile string

	arrivals  counts // of visitors
	arrive    time.Duration
	wait      time.Duration
	choose    time.Duration
	patience  time.Duration
	looping   int
	memory    uint64 // bytes; 0: no limit
	entrances []string
	clients   []arrivals.Client
	accounts  bool
	silent    int
	stalled   int
	distance  time.Duration // the visitors' round trip

	costly bool
	roles  []costly.Role // with the chosen cases
	busy   int

	curves, plot bool
	points       counts // of connections
	roundTrip    time.Duration
	data         string

	stored      bool
	sizes       counts // of bookings
	snapshotRun time.Duration
}

func parseSettings(args []string, stderr io.Writer) (settings, error) {
	s := settings{
		points: counts{1, 4, 16, 64, 400}, sizes: counts{1_000_000, 10_000_000},
		entrances: []string{"one"}, clients: []arrivals.Client{arrivals.Page, arrivals.API},
	}
	s.shapes = shapes{{Clients: 64}, {Clients: 3000}, {Clients: 8000}, {Clients: 3000, Shop: true}}
	flags := s.flags()
	flags.SetOutput(stderr)
	if err := flags.Parse(args); err != nil {
		return s, err
	}
	if flags.NArg() > 0 {
		return s, fmt.Errorf("unexpected argument %q; -h lists the flags", flags.Arg(0))
	}

	given := make(map[string]bool)
	flags.Visit(func(f *flag.Flag) { given[f.Name] = true })
	if !given["duration"] && (s.curves || s.stored || s.orders || s.places || s.against != "") {
		s.duration = shortDuration
	}
	if !given["duration"] && s.rush {
		s.duration = rushDuration
	}
	if !given["duration"] && s.costly {
		s.duration = costlyDuration
	}
	if !given["points"] && s.costly {
		s.points = counts{8, 64}
	}
	if !given["cases"] && s.costly {
		s.roles = costly.Roles
	}
	if !given["kills"] && s.against != "" {
		s.kills = 3
	}
	if !given["points"] && (s.orders || s.places) {
		s.points = counts{2, 4, 16, 64, 400}
	}

	switch {
	case s.rounds != 0:
	case s.costly, s.stored && s.against != "":
		s.rounds = 1
	case s.orders || s.places || s.rush || s.arrivals != nil || s.against != "":
		s.rounds = 3
	case s.curves:
		s.rounds = 2
	}
	return s, s.validate()
}

func (s *settings) flags() *flag.FlagSet {
	flags := flag.NewFlagSet("compare", flag.ContinueOnError)
	flags.DurationVar(&s.duration, "duration", 10*time.Second,
		"how long each scenario is measured; with -against, -curves, -orders, -places and -stored the default is "+
			shortDuration.String()+", with -rush "+rushDuration.String()+", with -costly "+costlyDuration.String())
	flags.IntVar(&s.connections, "connections", 64,
		"clients, each with a connection of its own and one booking at a time")
	flags.IntVar(&s.events, "events", 1000, "events of the first scenario; the second has one")
	flags.StringVar(&s.dir, "dir", "/var/tmp", "where the data folders are made; it belongs on a real disk")
	flags.StringVar(&s.bin, "bin", "", "a `folder` with demsd and demsctl, to use instead of building the working tree")
	flags.StringVar(&s.read, "read", "serializable", "how an event is read first: serializable (any member's state, "+
		"cheap; the transaction checks it) or linearizable")
	flags.BoolVar(&s.json, "json", false, "print JSON instead of a table")
	flags.IntVar(&s.rounds, "rounds", 0,
		"measure DEMS and etcd in turn, so often, and report medians and ratios; "+
			"with -against, -arrivals, -orders, -places or -rush 3, with -curves 2, with -costly or -stored -against 1")
	flags.IntVar(&s.kills, "kills", 0,
		"kill the leader of DEMS and of etcd so often, under the same load, and report the pauses; with -against 3")

	flags.StringVar(&s.against, "against", "",
		"a `commit`: -rounds, -kills, -arrivals, -costly, -rush and -stored compare the working tree with it, not with etcd")
	flags.StringVar(&s.againstBin, "against-bin", "",
		"a `folder` with demsd and demsctl of that commit, to use instead of building them")
	flags.Func("only", "the `parts` that -against measures, of "+strings.Join(parts, ",")+" (default all)", s.setOnly)

	flags.BoolVar(&s.orders, "orders", false, "measure orders in DEMS and in PostgreSQL, in turns")
	flags.BoolVar(&s.places, "places", false, "measure the sale of a hall: beside counted seats, and beside PostgreSQL")

	flags.BoolVar(&s.rush, "rush", false, "measure the rush of a sale, and audit its seats")
	flags.Var(&s.shapes, "shapes", "the `numbers` of clients of -rush; those of shop3000 come through a shop, "+
		"and those of map3000 poll the map of a hall")
	flags.Func("peers", "the `stores` beside which -rush measures, of postgres,redis (default none)", s.setPeers)
	flags.StringVar(&s.profile, "profile", "",
		"a `folder` for profiles of the servers during -rush, -arrivals, -costly or -places; needs perf")

	flags.Var(&s.arrivals, "arrivals", "measure a whole sale over HTTPS, with these `numbers` of visitors")
	flags.DurationVar(&s.arrive, "arrive", time.Minute, "the time within which the visitors of -arrivals arrive")
	flags.DurationVar(&s.wait, "wait", 2*time.Minute, "how long they then wait until sales open; 0: they order as they arrive")
	flags.DurationVar(&s.choose, "choose", 0, "how long each of them looks at the seat map before ordering")
	flags.DurationVar(&s.patience, "patience", 3*time.Minute, "how long they keep trying once sales are open")
	flags.BoolVar(&s.accounts, "accounts", false, "also measure -arrivals with mail on, and visitors who have signed in by email")
	flags.IntVar(&s.looping, "looping", 0, "also measure -arrivals while one customer's script keeps so many `requests` in flight")
	flags.Func("memory", "run -arrivals with one node, which shares this `size` with its front end, such as 1GB", func(size string) (err error) {
		s.memory, err = humanize.ParseBytes(size)
		return err
	})
	flags.Func("entrances", "`what` serves TLS during -arrivals: one front end, three, or nginx (default one)",
		s.setEntrances)
	flags.Func("clients", "`what` the visitors of -arrivals use: the console (page), an API client (api), "+
		"or an API client that also fetches the console's files (files) (default page,api)", s.setClients)
	flags.IntVar(&s.silent, "silent", 0, "so many `connections` send nothing during -arrivals")
	flags.IntVar(&s.stalled, "stalled", 0, "so many `connections` stall in their handshake during -arrivals")
	flags.DurationVar(&s.distance, "distance", 0, "the round trip between the visitors of -arrivals and the servers")

	flags.BoolVar(&s.costly, "costly", false, "measure orders and pages beside one caller who asks for costly things")
	flags.Func("cases", "the `cases` of -costly, as in customer/schedule,door,search (default all)", func(list string) (err error) {
		s.roles, err = chooseCases(list)
		return err
	})
	flags.IntVar(&s.busy, "busy", 0, "so many `processes` keep the processors busy during -costly, or with nice 19 during -arrivals")

	flags.BoolVar(&s.curves, "curves", false, "measure latency against throughput, write it to -data, and do -plot")
	flags.BoolVar(&s.plot, "plot", false, "draw -data into an SVG file beside it, and print its table")
	flags.Var(&s.points, "points", "the `numbers` of connections of -curves; of -orders, where the default is 2,4,16,64,400; "+
		"of the caller of -costly, where it is 8,64")
	flags.DurationVar(&s.roundTrip, "round-trip", 10*time.Millisecond, "between the distant nodes of -curves and -against")
	flags.StringVar(&s.data, "data", filepath.Join(workingTree, "docs", "performance.csv"),
		"the `file` with the measurements of -curves")

	flags.BoolVar(&s.stored, "stored", false, "fill a cluster, and measure it and a node's memory at each of -sizes")
	flags.Var(&s.sizes, "sizes", "the `numbers` of bookings of -stored")
	flags.DurationVar(&s.snapshotRun, "snapshot-run", time.Minute,
		"the least duration of the last load of -stored, which lasts until each node has taken a snapshot; 0: no such load")
	return flags
}

func (s *settings) setOnly(list string) error {
	for part := range strings.SplitSeq(list, ",") {
		part = strings.TrimSpace(part)
		if !slices.Contains(parts, part) {
			return fmt.Errorf("%q is not one of %s", part, strings.Join(parts, ", "))
		}
		s.only = append(s.only, part)
	}
	return nil
}

// measures reports whether one of parts was chosen.
func (s *settings) measures(part string) bool { return s.only == nil || slices.Contains(s.only, part) }

func (s *settings) validate() error {
	modes := 0
	for _, chosen := range []bool{s.curves, s.plot, s.orders, s.places, s.rush, s.costly, s.stored, s.arrivals != nil} {
		if chosen {
			modes++
		}
	}

	takesNoCommit := s.curves || s.plot || s.orders || s.places
	switch {
	case modes > 1, s.against != "" && takesNoCommit:
		return errors.New("choose one of -against, -arrivals, -costly, -curves, -orders, -places, -plot, -rush and -stored; " +
			"-against also goes with -arrivals, -costly, -rush and -stored")
	case s.only != nil && (s.against == "" || modes > 0):
		return errors.New("-only needs -against, without -costly, -rush and -stored")
	case s.peers != nil && !s.rush:
		return errors.New("-peers needs -rush")
	case s.peers != nil && slices.ContainsFunc(s.shapes, func(shape rush.Shape) bool { return shape.Map }):
		return errors.New("the peers have no map: leave it out of -shapes")
	case s.profile != "" && !s.rush && !s.costly && !s.places && s.arrivals == nil:
		return errors.New("-profile needs -rush, -arrivals, -costly or -places")
	case s.silent < 0 || s.stalled < 0 || s.distance < 0 || s.arrive < 0 || s.wait < 0 || s.choose < 0:
		return errors.New("-silent, -stalled, -distance, -arrive, -wait and -choose cannot be negative")
	case s.arrivals != nil && slices.Max(s.arrivals) > arrivals.MostVisitors:
		return fmt.Errorf("-arrivals: the hall has seats for %d visitors", arrivals.MostVisitors)
	case (s.silent > 0 || s.stalled > 0 || s.distance > 0) && s.arrivals == nil:
		return errors.New("-silent, -stalled and -distance need -arrivals")
	case s.looping < 0 || s.patience <= 0:
		return errors.New("-looping cannot be negative, and -patience must be above zero")
	case (s.looping > 0 || s.memory > 0) && s.arrivals == nil:
		return errors.New("-looping and -memory need -arrivals")
	case s.accounts && s.arrivals == nil:
		return errors.New("-accounts needs -arrivals")
	case s.roles != nil && !s.costly, s.busy != 0 && !s.costly && s.arrivals == nil:
		return errors.New("-cases and -busy need -costly; -busy also goes with -arrivals")
	case s.duration <= 0 || s.connections < 1 || s.events < 1:
		return errors.New("-duration, -connections and -events must be above zero")
	case s.rounds < 0 || s.kills < 0 || s.busy < 0 || s.snapshotRun < 0:
		return errors.New("-rounds, -kills, -busy and -snapshot-run cannot be negative")
	case s.read != "serializable" && s.read != "linearizable":
		return fmt.Errorf("-read %q: use serializable or linearizable", s.read)
	case s.againstBin != "" && s.against == "":
		return errors.New("-against-bin needs -against, which names the commit")
	case s.roundTrip <= 0 || s.roundTrip%(2*time.Millisecond) != 0:
		return fmt.Errorf("-round-trip %v: use an even number of milliseconds, half for each way", s.roundTrip)
	case !strings.EqualFold(filepath.Ext(s.data), ".csv"):
		return fmt.Errorf("-data %s: name a .csv file", s.data)
	}
	return nil
}

// warmUp returns how long a load runs before it is measured.
func (s *settings) warmUp() time.Duration { return min(time.Second, s.duration/4) }

// warnOfDistortions names circumstances under which the figures are not those of a real cluster.
func (s *settings) warnOfDistortions(stderr io.Writer) {
	const tmpfs = 0x01021994 // on Linux

	var system syscall.Statfs_t
	if syscall.Statfs(s.dir, &system) == nil && system.Type == tmpfs {
		fmt.Fprintf(stderr, "warning: %s is in memory, where fsync costs nothing; choose another -dir\n", s.dir)
	}

	for _, name := range []string{"GOGC", "GOMAXPROCS", "GOMEMLIMIT"} {
		if value := os.Getenv(name); value != "" {
			fmt.Fprintf(stderr, "warning: the servers inherit %s=%s\n", name, value)
		}
	}
}

// counts is a flag with positive numbers, separated by commas. It keeps them in ascending order.
type counts []int

func (c *counts) String() string {
	var texts []string
	for _, count := range *c {
		texts = append(texts, strconv.Itoa(count))
	}
	return strings.Join(texts, ",")
}

func (c *counts) Set(list string) error {
	var parsed counts
	for text := range strings.SplitSeq(list, ",") {
		count, err := strconv.Atoi(strings.TrimSpace(text))
		if err != nil || count < 1 {
			return fmt.Errorf("%q is not a number above zero", text)
		}
		parsed = append(parsed, count)
	}

	slices.Sort(parsed)
	*c = slices.Compact(parsed)
	return nil
}
