package client

import (
	"net/http"
	"strconv"
	"strings"
	"time"

	"dems"
	"dems/cluster"
)

// Reply is the common part of all answers.
type Reply struct {
	// Sequence is the log index that ordered the request; of a read, an index at which the answer
	// holds.
	Sequence uint64 `json:"-"`
	// Agreeing of Asked nodes gave this answer.
	Agreeing int `json:"-"`
	Asked    int `json:"-"`
	// Replayed says that the operation was applied earlier under the same key, with this result.
	Replayed bool `json:"-"`
	// Key is the idempotency key that was used; "" for reads.
	Key string `json:"-"`
	// Endpoint is the front end that answered.
	Endpoint string `json:"-"`
	// Body is the answer as it came.
	Body []byte `json:"-"`
	// Unknown has the names and identifiers in Body that this client cannot read. New members are only in Body.
	Unknown Unknown `json:"-"`
}

// Common returns r. Every result embeds a Reply, so functions for all results get it by this
// method.
func (r *Reply) Common() *Reply { return r }

// newReply reads the headers of an answer. A header that is absent leaves its field zero.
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

// Result is the result of an operation. Which fields of its body are set depends on the operation.
type Result struct {
	Reply
	dems.ResultBody
}

// RegistryView is the result of Registry.
type RegistryView struct {
	Reply
	cluster.Registry
	Zones []dems.CityZone `json:"-"` // of the cities that have one
}

// ClusterView is the result of ClusterStatus: what the front end knows of the nodes.
type ClusterView struct {
	Reply
	cluster.Status
}

// TroubleView is the result of Trouble.
type TroubleView struct {
	Reply
	Trouble string `json:"trouble"` // one sentence; "" if all is well
}

// Transferred is the result of TransferLeadership.
type Transferred struct {
	Reply
	Leader cluster.NodeID `json:"leader"` // the new one; "" where it is not known yet
}

// Replacing is the result of ReplaceNode.
type Replacing struct {
	Reply
	Outcome string         `json:"outcome"` // accepted
	Node    cluster.NodeID `json:"node"`
}

// IncidentList is the result of Incidents, in log order.
type IncidentList struct {
	Reply
	Incidents []cluster.Incident `json:"incidents"`
}

// Injected is the result of InjectFault: the fault as the node has it.
type Injected struct {
	Reply
	Outcome string `json:"outcome"` // injected
	cluster.FaultBody
}

// FaultsEnded is the result of EndFaults.
type FaultsEnded struct {
	Reply
	Outcome string `json:"outcome"` // ended
}

// IdentityView is the result of Identity.
type IdentityView struct {
	Reply
	Authentication string      `json:"authentication"` // token, or off
	User           dems.UserID `json:"user,omitzero"`  // a customer, manager, shop or door
	Name           string      `json:"name,omitempty"` // of an auditor or operator
	Role           string      `json:"role,omitempty"` // "" for nobody
	Expires        time.Time   `json:"expires,omitzero"`
	PublicEvents   bool        `json:"publicEvents,omitzero"` // without a token: Browse and Types need none
	SiteName       string      `json:"siteName,omitempty"`
	HowToBuy       string      `json:"howToBuy,omitempty"`
}

// Revoked is the result of Revoke.
type Revoked struct {
	Reply
	Outcome string `json:"outcome"` // revoked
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
	First   uint64   // number of the first record, counted from 0
	Total   uint64   // how many records the log has
	Records [][]byte // a JSON object each
}

func isReplayed(header http.Header) bool {
	return strings.EqualFold(header.Get("Idempotency-Replayed"), "true")
}
