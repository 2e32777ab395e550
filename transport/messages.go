package transport

import (
	"errors"
	"math"
	"time"
	"unicode/utf8"

	"dems"
	"dems/cluster"
	"dems/internal/feature"
)

// This file defines the encodings of requests and replies. Each ...Fields function both encodes and decodes one of
// them; see cluster.Codec. docs/internals/formats.md describes the bytes. A field that a level above
// cluster.Floor adds must depend on c.Protocol. A field that is passed to c.From is never sent, but comes from the
// certificate of the sender.

// nothing is an empty message.
type nothing struct{}

func nothingFields(*cluster.Codec, *nothing) {}

// call is the header of every request.
type call struct {
	procedure string
	timeout   time.Duration // how long the client waits; 0 means until it cancels the call
	bearer    string        // the token of the user on whose behalf the call is made, or ""; must not be logged
	cluster   cluster.ID    // the caller's cluster
	// padding makes every request at least keepAliveBytes long. A node that has restarted then responds with a QUIC
	// stateless reset, so the client learns immediately that the connection is dead. It is zero, except that
	// Endpoint.Probe puts the endpoint's mark here.
	padding mark
}

// mark is a random value that each endpoint chooses when it is opened. An endpoint that receives a request with its own
// mark knows that it has dialled itself.
type mark [keepAliveBytes - len(cluster.ID{})]byte

func callFields(c *cluster.Codec, value *call) {
	cluster.Text(c, &value.procedure, cluster.MaxNameBytes)
	milliseconds(c, &value.timeout)
	cluster.Text(c, &value.bearer, maxBearerBytes)
	c.Fixed(value.cluster[:])
	c.Fixed(value.padding[:])
}

// milliseconds encodes or decodes a duration, truncated to whole milliseconds.
func milliseconds(c *cluster.Codec, value *time.Duration) {
	count := value.Milliseconds()
	cluster.Integer(c, &count, int(maxTimeout.Milliseconds()))
	if c.Reading() {
		*value = time.Duration(count) * time.Millisecond
	}
}

// failureFields encodes or decodes the error with which a node ends a failed call. An error kind that this version does
// not know is decoded as cluster.UnknownOutcome.
func failureFields(c *cluster.Codec, value *cluster.ReplicaError) {
	kind, cause := uint64(value.Kind), ""
	if value.Err != nil {
		cause = value.Err.Error()
		cause = cause[:min(len(cause), maxErrorBytes)]
	}
	c.Uint(&kind)
	cluster.Text(c, &value.Leader, cluster.MaxNameBytes)
	cluster.Text(c, &cause, maxErrorBytes)
	if !c.Reading() {
		return
	}
	if kind <= uint64(cluster.OtherCluster) {
		value.Kind = cluster.ReplicaErrorKind(kind)
	}
	if value.Kind != cluster.NotLeader || !cluster.ValidName(string(value.Leader)) {
		value.Leader = ""
	}
	if cause != "" {
		value.Err = errors.New(cause)
	}
}

func entryFields(c *cluster.Codec, entry *[]byte) {
	c.Bytes(entry, cluster.MaxPlanEntryBytes)
	c.Check(len(*entry) > 0, "an entry has no bytes")
}

func digestFields(c *cluster.Codec, digest *cluster.Digest) { c.Fixed(digest[:]) }

func voteFields(c *cluster.Codec, vote *cluster.Vote) {
	c.From(&vote.Node)
	c.Uints(&vote.Incarnation, &vote.Index, &vote.Session, &vote.Batch)
	c.Fixed(vote.Results[:])
	c.Fixed(vote.State[:])
	c.Uint(&vote.Topology)
}

func votesFields(c *cluster.Codec, votes *[]cluster.Vote) {
	cluster.List(c, votes, maxVotesPerMessage, 1, voteFields)
}

func batchReplyFields(c *cluster.Codec, reply *cluster.BatchReply) {
	voteFields(c, &reply.Vote)
	c.Bytes(&reply.Results, maxReplyBytes)
}

// batchID identifies a batch by its front end's session and its number.
type batchID struct{ session, number uint64 }

func batchIDFields(c *cluster.Codec, id *batchID) { c.Uints(&id.session, &id.number) }

func queriesFields(c *cluster.Codec, batch *cluster.QueryBatch) {
	c.Uint(&batch.MinIndex)
	cluster.List(c, &batch.Queries, cluster.MaxQueries, 1, queryFields)
	c.Check(len(batch.Queries) > 0, "no queries")
	for i := range batch.Queries {
		queryOptionFields(c, &batch.Queries[i])
	}
}

// A cluster.BrowseQuery has several kinds on the wire. It is sent with the first that has all the fields it uses.
const (
	searchQuery    = cluster.ListQuery + 1      // adds a search text
	ownBrowseQuery = cluster.CatalogueQuery + 1 // adds the fields for custom ("own") IDs and types
	seatingQuery   = ownBrowseQuery + 1         // adds the fields for seating plans and seat maps
	onSaleQuery    = seatingQuery + 1           // the same fields as seatingQuery, and implies Browse.OnSale
)

// kindSent returns the kind that represents query on the wire.
func kindSent(query *cluster.Query) cluster.QueryKind {
	switch browse := &query.Browse; {
	case query.Kind != cluster.BrowseQuery:
		return query.Kind
	case browse.OnSale:
		return onSaleQuery
	case browse.Subject != dems.BrowseEvents:
		return seatingQuery
	case browse.Type == dems.OwnType, browse.ID != dems.EventID{}, browse.ShortOnly, !browse.After.IsShort():
		return ownBrowseQuery
	case browse.Query != "":
		return searchQuery
	}
	return cluster.BrowseQuery
}

func queryFields(c *cluster.Codec, query *cluster.Query) {
	sent := kindSent(query)
	cluster.Integer(c, &sent, int(cluster.GuestQuery))

	kind := sent
	if sent == searchQuery || sent >= ownBrowseQuery && sent <= onSaleQuery {
		cluster.Text(c, &query.Browse.Query, dems.MaxTitleCharacters*utf8.UTFMax)
		kind = cluster.BrowseQuery
	}
	if c.Reading() {
		query.Kind, query.Browse.OnSale = kind, sent == onSaleQuery
	}

	c.Flag(&query.Log)
	switch query.Kind {
	case cluster.OperationQuery, cluster.ListQuery:
		cluster.CommandFields(c, &query.Command)
		c.Check(!query.Command.Op.Mutates(), "an operation that is not a read")
	case cluster.RegistryQuery, cluster.RevocationsQuery, cluster.CatalogueQuery:
	case cluster.TicketQuery:
		cluster.TicketSearchFields(c, &query.Search)
	case cluster.ContactQuery, cluster.ContactListQuery:
		cluster.ContactSearchFields(c, &query.Contacts)
	case cluster.OutboxQuery, cluster.OutboxListQuery:
		cluster.OutboxSearchFields(c, &query.Outbox)
	case cluster.GuestQuery:
		cluster.GuestSearchFields(c, &query.Guests)
	case cluster.DoorListQuery:
		c.Event(&query.Command.Event)
	case cluster.IncidentsQuery:
		c.Uint(&query.From)
	case cluster.BrowseQuery:
		c.Uint(&query.From)
		browseFields(c, &query.Browse)
		if sent >= ownBrowseQuery {
			ownBrowseFields(c, &query.Browse)
		}
		if sent >= seatingQuery {
			seatingBrowseFields(c, &query.Browse)
		}
		c.Check(sent == kindSent(query), "a page that is asked for with the wrong kind")
	default:
		c.Check(false, "a query of no kind")
	}
}

func browseFields(c *cluster.Codec, browse *dems.Browse) {
	c.Fixed(browse.City[:])
	c.Type(&browse.Type, &browse.TypeName)
	c.Date(&browse.From)
	c.Date(&browse.Until)
	c.Flag(&browse.Available)
	c.Event(&browse.After)
	cluster.Integer(c, &browse.Limit, dems.MaxPage)
}

// ownBrowseFields encodes or decodes the fields that ownBrowseQuery adds after browseFields.
func ownBrowseFields(c *cluster.Codec, browse *dems.Browse) {
	c.EventID(&browse.ID)
	c.Flag(&browse.ShortOnly)
	cursorStartFields(c, &browse.After)
}

// seatingBrowseFields encodes or decodes the fields that seatingQuery adds after ownBrowseFields.
func seatingBrowseFields(c *cluster.Codec, browse *dems.Browse) {
	cluster.Integer(c, &browse.Subject, int(dems.BrowsePlaces))
	cluster.Text(c, &browse.Plan, cluster.MaxNameBytes)
}

// cursorStartFields encodes or decodes the date and start time of cursor, the last event of the previous page. They
// determine its position in the order of events (dems.EventStart). A short event ID implies that position, so they are sent
// only for a custom ID.
func cursorStartFields(c *cluster.Codec, cursor *dems.EventKey) {
	if !cursor.ID.IsOwn() {
		return
	}

	start := cursor.Start()
	timeOfDay := int(start.Time)
	c.Date(&start.Date)
	cluster.Integer(c, &timeOfDay, int(dems.NewTimeOfDay(23, 59)))
	if c.Reading() {
		start.Time = dems.TimeOfDay(timeOfDay)
		start.Slot = start.Time.Slot()
		*cursor = cursor.At(start)
	}
}

func answersFields(c *cluster.Codec, reply *cluster.QueryReply) {
	c.From(&reply.Node)
	c.Uints(&reply.Incarnation, &reply.Applied)
	c.Uint(&reply.Topology)
	cluster.List(c, &reply.Answers, cluster.MaxQueries, 1, func(c *cluster.Codec, answer *cluster.Answer) {
		c.Uint(&answer.Version)
		c.Bytes(&answer.Result, maxReplyBytes)
	})
	for i := range reply.Answers {
		cluster.Integer(c, &reply.Answers[i].Declined, int(cluster.DeclinedLong))
	}
}

func statusFields(c *cluster.Codec, status *cluster.NodeStatus) {
	c.From(&status.ID)
	c.Uint(&status.Incarnation)
	cluster.Text(c, &status.Address, cluster.MaxNameBytes)
	cluster.Text(c, &status.Version, cluster.MaxNameBytes)
	c.Flag(&status.Fresh)
	c.Flag(&status.Ready)
	c.AnyNode(&status.Leader)
	c.Uints(&status.Term, &status.Applied)
	c.Fixed(status.Digest[:])
	c.Uint(&status.Configuration)
	cluster.List(c, &status.Members, cluster.MaxRegistrations, 1, memberFields)
	cluster.List(c, &status.MemberStatuses, cluster.MaxRegistrations, 1, memberStatusFields)
	cluster.BackupIDFields(c, &status.Backup)
	c.Uint(&status.Revocations)
	c.Time(&status.Time)
	cluster.Text(c, &status.Short, cluster.MaxNameBytes)
	cluster.Byte(c, &status.MaxLevel)
	cluster.TopologyFields(c, &status.Topology)
	cluster.List(c, new([]string), cluster.MaxRegistrations, 1, nameFields) // unused; Older has the same names
	cluster.List(c, &status.Founders, cluster.MaxRegistrations, 1, (*cluster.Codec).Node)
	cluster.List(c, &status.Gaps, cluster.MaxRegistrations, 1, nameFields)
	cluster.List(c, &status.Older, cluster.MaxRegistrations, 1, frontEndLevelFields)
	c.Flag(&status.Rechecking)
	if feature.Has(c.Protocol, feature.Countdown) {
		countdownFields(c, &status.Countdown)
	}
	if feature.Has(c.Protocol, feature.AcceptedLoss) {
		c.Flag(&status.HasRollbackProof)
	}
}

func countdownFields(c *cluster.Codec, countdown *cluster.Countdown) {
	cluster.Byte(c, &countdown.Allows)
	isCounting := !countdown.Ends.IsZero()
	c.Flag(&isCounting)
	if isCounting {
		c.Time(&countdown.Ends)
		c.Flag(&countdown.IsOver)
	}
}

func frontEndLevelFields(c *cluster.Codec, frontEnd *cluster.FrontEndLevel) {
	nameFields(c, &frontEnd.Name)
	cluster.Byte(c, &frontEnd.Level)
}

func nameFields(c *cluster.Codec, name *string) { cluster.Text(c, name, cluster.MaxNameBytes) }

func memberFields(c *cluster.Codec, member *cluster.Member) {
	c.Node(&member.ID)
	c.Uint(&member.Incarnation)
	cluster.Text(c, &member.Address, cluster.MaxNameBytes)
	cluster.Text(c, &member.Suffrage, cluster.MaxNameBytes)
	known := member.Suffrage == cluster.Voter || member.Suffrage == cluster.Nonvoter || member.Suffrage == cluster.None
	c.Check(known, "unknown suffrage")
}

func memberStatusFields(c *cluster.Codec, status *cluster.MemberStatus) {
	c.Node(&status.Node)
	c.Uint(&status.Incarnation)
	cluster.Integer(c, &status.Condition, int(cluster.Quarantined))
	c.Uint(&status.Since)
	c.Flag(&status.ByHand)
}

// pageRequest asks for records of a city's log.
type pageRequest struct {
	city     dems.City
	first    uint64
	maxBytes int
}

func pageRequestFields(c *cluster.Codec, request *pageRequest) {
	c.Fixed(request.city[:])
	c.Check(request.city.Valid(), "an impossible city")
	c.Uint(&request.first)
	cluster.Integer(c, &request.maxBytes, maxPageBytes)
}

func pageFields(c *cluster.Codec, page *cluster.CityLogPage) {
	c.Uints(&page.First, &page.Total)
	c.Bytes(&page.Records, maxReplyBytes)
}

func reportFields(c *cluster.Codec, report *cluster.Report) {
	cluster.Integer(c, &report.Kind, int(cluster.NoMajorityReport))
	c.Check(report.Kind != 0, "a report of no kind")
	c.AnyNode(&report.Node)
	c.Check(report.Node != "" || report.Kind == cluster.NoMajorityReport, "a report on nobody")
	c.Uint(&report.Incarnation)
	cluster.Integer(c, &report.Strikes, math.MaxInt32)
	cluster.List(c, &report.Indexes, cluster.MaxReportIndexes, 1, (*cluster.Codec).Uint)
	cluster.Text(c, &report.Expected, cluster.MaxEvidenceBytes)
	cluster.Text(c, &report.Answered, cluster.MaxEvidenceBytes)
}

func suspicionFields(c *cluster.Codec, suspicion *cluster.Suspicion) {
	c.Node(&suspicion.Leader)
	c.Uint(&suspicion.Term)
}

func opinionFields(c *cluster.Codec, opinion *cluster.Opinion) {
	c.Flag(&opinion.Agrees)
	c.Uints(&opinion.Term, &opinion.LastTerm, &opinion.LastIndex)
}

func faultFields(c *cluster.Codec, fault *cluster.Fault) {
	cluster.Integer(c, &fault.Kind, math.MaxUint8)
	cluster.Integer(c, &fault.Requests, cluster.MaxFaultRequests)
	milliseconds(c, &fault.Delay)
	milliseconds(c, &fault.Jitter)
	cluster.List(c, &fault.Peers, cluster.MaxFaultPeers, 1, func(c *cluster.Codec, peer *string) {
		cluster.Text(c, peer, cluster.MaxNameBytes)
	})
	cluster.Integer(c, &fault.Direction, math.MaxUint8)
	milliseconds(c, &fault.Lasts)
	problem := fault.Check()
	c.Check(problem == "", problem)
}

func backupPartFields(c *cluster.Codec, part *cluster.BackupPart) {
	cluster.BackupIDFields(c, &part.ID)
	c.Bytes(&part.Data, maxPartBytes)
}
