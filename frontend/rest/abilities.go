package rest

import (
	"context"
	"io"
	"slices"

	"dems"
	"dems/cluster"
	"dems/frontend"
	"dems/internal/stored/logfile"
)

// fullCluster combines frontend.Cluster with all optional interfaces, which this file calls abilities. Adding a method
// to the released interface frontend.Cluster would break other implementations, so each newer feature has its own
// interface. frontend.Core implements them all. Only the code that assembles a Handler uses fullCluster. Components
// receive smaller interfaces.
type fullCluster struct {
	frontend.Cluster
	frontend.Cataloguer
	frontend.Changer
	frontend.Feed
	frontend.StateSaver
	frontend.Streamer
	standingSource
	scheduleReader
	logIndexSource
	peeker
	ticketSearcher
	doorListSource
	contactReader
	outboxReader
	logSource
	observable
}

type observable interface {
	// Observe adds the problems that observer returns to the status.
	Observe(observer func(canWrite bool) []cluster.Problem)
}

type logIndexSource interface {
	// LogIndex returns the approximate index of the newest Raft log entry, without contacting any node.
	LogIndex() uint64
}

type standingSource interface {
	// Standing returns the cluster's last known feature level, and whether a majority is responding. It contacts no
	// node.
	Standing() frontend.Standing
}

// complete returns c as a fullCluster. A standIn provides each ability that c does not implement.
func complete(c frontend.Cluster) *fullCluster {
	full := &fullCluster{
		Cluster:        c,
		Cataloguer:     ability[frontend.Cataloguer](c),
		Changer:        ability[frontend.Changer](c),
		Feed:           ability[frontend.Feed](c),
		StateSaver:     ability[frontend.StateSaver](c),
		Streamer:       ability[frontend.Streamer](c),
		standingSource: ability[standingSource](c),
		scheduleReader: ability[scheduleReader](c),
		logIndexSource: ability[logIndexSource](c),
		peeker:         ability[peeker](c),
		ticketSearcher: ability[ticketSearcher](c),
		doorListSource: ability[doorListSource](c),
		contactReader:  ability[contactReader](c),
		outboxReader:   ability[outboxReader](c),
		logSource:      ability[logSource](c),
	}

	if own, has := c.(observable); has {
		full.observable = own
	} else {
		observed := &observedCluster{Cluster: c}
		full.Cluster, full.observable = observed, observed
	}
	return full
}

// observedCluster adds Observe to a cluster that lacks it. It does not know the ID of its front end, so it reports the
// observed problems as problems of the whole cluster.
type observedCluster struct {
	frontend.Cluster
	observer func(canWrite bool) []cluster.Problem
}

func (c *observedCluster) Observe(observer func(bool) []cluster.Problem) { c.observer = observer }

func (c *observedCluster) Status(ctx context.Context) cluster.Status {
	status := c.Cluster.Status(ctx)
	cannotWrite := func(f cluster.FrontEndView) bool { return f.Problems.Has(cluster.CannotWrite) }
	observed := c.observer(!slices.ContainsFunc(status.FrontEnds, cannotWrite))
	status.Problems = cluster.NewProblems(append(status.Problems.All(), observed...)...)
	return status
}

// ability returns c if it implements the interface A, and otherwise a standIn for c.
func ability[A any](c frontend.Cluster) A {
	if own, has := c.(A); has {
		return own
	}
	return any(standIn{c}).(A)
}

// standIn provides a fallback for each ability. It behaves like a cluster at feature level 1 whose configuration cannot
// change and which executes one command at a time. Most of its methods return an error.
type standIn struct{ cluster frontend.Cluster }

func (standIn) Change(context.Context, cluster.Change) (cluster.Changed, error) {
	return cluster.Changed{}, dems.Errorf(dems.Unavailable, "This front end cannot change the cluster. Try another front end.")
}

func (s standIn) FreshCities(ctx context.Context) (dems.Cities, error) {
	cities, known := s.cluster.Cities(ctx)
	if !known {
		return nil, &dems.Error{Code: dems.Unavailable}
	}
	return cities, nil
}

func (standIn) Catalogue(context.Context) (dems.Catalogue, error) {
	return dems.Catalogue{}, &dems.Error{Code: dems.UpgradeRequired}
}

func (standIn) Changes(context.Context, frontend.ChangesQuery) (frontend.ChangePage, error) {
	return frontend.ChangePage{}, &dems.Error{Code: dems.UpgradeRequired}
}

func (standIn) Export(context.Context, dems.City, func(frontend.Export) (io.Writer, error)) error {
	return &dems.Error{Code: dems.UpgradeRequired}
}

func (standIn) BackupState(context.Context, func(frontend.Backup) (io.Writer, error)) error {
	return dems.Errorf(dems.Unavailable, "This front end cannot take a backup without the history. Try another front end.")
}

func (s standIn) DoSome(ctx context.Context, commands []dems.Command) (frontend.Replies, error) {
	return frontend.DoOne(ctx, s.cluster, commands[0])
}

func (standIn) Standing() frontend.Standing {
	return frontend.Standing{Level: cluster.Level1, InTouch: true}
}

func (standIn) ReadSchedule(context.Context, dems.Command, dems.EventKey, int) (frontend.Reply, error) {
	return frontend.Reply{}, dems.Errorf(dems.UpgradeRequired,
		"This front end cannot return a schedule in pages. Omit limit and after.")
}

func (standIn) SearchTickets(context.Context, cluster.TicketSearch) (frontend.Reply, error) {
	return frontend.Reply{}, &dems.Error{Code: dems.UpgradeRequired}
}

func (standIn) DoorList(context.Context, dems.EventKey) (cluster.DoorList, frontend.Reply, error) {
	return cluster.DoorList{}, frontend.Reply{}, &dems.Error{Code: dems.UpgradeRequired}
}

func (standIn) Contacts(context.Context, cluster.ContactSearch) (cluster.FoundContacts, frontend.Reply, error) {
	return cluster.FoundContacts{}, frontend.Reply{}, &dems.Error{Code: dems.UpgradeRequired}
}

func (standIn) Outbox(context.Context, cluster.OutboxSearch) (cluster.OutboxView, error) {
	return cluster.OutboxView{}, &dems.Error{Code: dems.UpgradeRequired}
}

func (standIn) ReadUnlogged(context.Context, dems.Command) (dems.Result, error) {
	return dems.Result{}, &dems.Error{Code: dems.UpgradeRequired}
}

func (standIn) ReadLog(context.Context, uint64) (*logfile.Confirmed, error) {
	return nil, &dems.Error{Code: dems.UpgradeRequired}
}

func (standIn) LogIndex() uint64 { return 0 }

func (standIn) Peek(context.Context, dems.Command) (dems.Result, error) {
	return dems.Result{}, &dems.Error{Code: dems.Unavailable}
}
