package client

import (
	"net/http"
	"strconv"
	"strings"
	"time"

	"dems"
	"dems/cluster"
)

// Reply contains the fields that all responses have in common.
type Reply struct {
	// Sequence is a write's index in the Raft log. For a read, it is an index at which the response was accurate.
	Sequence uint64 `json:"-"`
	// Agreeing is the number of nodes that returned this result, out of the number in Asked.
	Agreeing int `json:"-"`
	Asked    int `json:"-"`
	// Replayed reports that this is the stored result of an earlier request with the same idempotency key.
	Replayed bool `json:"-"`
	// Key is the idempotency key that was used. It is empty for reads.
	Key string `json:"-"`
	// Endpoint is the front end that responded.
	Endpoint string `json:"-"`
	// Body is the response body as received.
	Body []byte `json:"-"`
	// Unknown contains the names and identifiers in Body that this client cannot decode. Fields that it doesn't know at
	// all appear only in Body.
	Unknown Unknown `json:"-"`
}

// Common returns r. Every result type embeds Reply, so generic code can use this method to get the Reply from any of
// them.
func (r *Reply) Common() *Reply { return r }

// newReply builds a Reply from the headers of answer, the response to r. An absent header leaves its field zero.
func newReply(r *request, answer *response) Reply {
	reply := Reply{
		Replayed: isReplayed(answer.header),
		Key:      r.key,
		Endpoint: answer.endpoint,
		Body:     answer.body,
	}
	reply.Sequence = headerNumber(answer.header, "Dems-Sequence")
	agreeing, asked, _ := strings.Cut(answer.header.Get("Dems-Votes"), "/")
	reply.Agreeing, _ = strconv.Atoi(agreeing)
	reply.Asked, _ = strconv.Atoi(asked)
	return reply
}

func headerNumber(header http.Header, name string) uint64 {
	number, _ := strconv.ParseUint(header.Get(name), 10, 64)
	return number
}

// Result is the result of an operation. The operation determines which fields of its body are set.
type Result struct {
	Reply
	dems.ResultBody
}

// RegistryView is the result of Registry.
type RegistryView struct {
	Reply
	cluster.Registry
	Zones []dems.CityZone `json:"-"`     // for the cities that have a time zone
	Level cluster.Level   `json:"level"` // the cluster's feature level
}

// ClusterView is the result of ClusterStatus. It describes the nodes as seen by one front end.
type ClusterView struct {
	Reply
	cluster.Status
}

// TroubleView is the result of Trouble.
type TroubleView struct {
	Reply
	Trouble string `json:"trouble"` // a one-sentence summary; "" if there are no problems
}

// Transferred is the result of TransferLeadership.
type Transferred struct {
	Reply
	Leader cluster.NodeID `json:"leader"` // the new leader; "" if it is not known yet
}

// Replacing is the result of ReplaceNode.
type Replacing struct {
	Reply
	Outcome string         `json:"outcome"` // always "accepted"
	Node    cluster.NodeID `json:"node"`
}

// IncidentList is the result of Incidents, in log order.
type IncidentList struct {
	Reply
	Incidents []cluster.Incident `json:"incidents"`
}

// Injected is the result of InjectFault. It describes the fault as the node received it.
type Injected struct {
	Reply
	Outcome string `json:"outcome"` // always "injected"
	cluster.FaultBody
}

// FaultsEnded is the result of EndFaults.
type FaultsEnded struct {
	Reply
	Outcome string `json:"outcome"` // always "ended"
}

// IdentityView is the result of Identity.
type IdentityView struct {
	Reply
	Authentication string      `json:"authentication"` // "token" or "off"
	User           dems.UserID `json:"user,omitzero"`  // set for a customer, manager, shop or door scanner
	Name           string      `json:"name,omitempty"` // set for an auditor or operator
	Role           string      `json:"role,omitempty"` // "" if the caller is not identified
	Expires        time.Time   `json:"expires,omitzero"`
	PublicEvents   bool        `json:"publicEvents,omitzero"` // Browse and Types work without a token; set only if none was sent
	SiteName       string      `json:"siteName,omitempty"`
	HowToBuy       string      `json:"howToBuy,omitempty"`
	NoPaidHolds    bool        `json:"noPaidHolds,omitzero"` // this account can't hold seats of paid events, or wait for them
}

// Revoked is the result of Revoke.
type Revoked struct {
	Reply
	Outcome string `json:"outcome"` // always "revoked"
	cluster.Revocation
}

// RevocationList is the result of Revocations.
type RevocationList struct {
	Reply
	Revocations []cluster.Revocation `json:"revocations"`
}

// CityLogPage is the result of CityLog.
type CityLogPage struct {
	Reply
	First   uint64   // the number of the first record, counting from 0
	Total   uint64   // the total number of records in the log
	Records [][]byte // one JSON object per record
}

func isReplayed(header http.Header) bool {
	return strings.EqualFold(header.Get("Idempotency-Replayed"), "true")
}
