package client

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"

	"dems"
	"dems/cluster"
)

// Registry returns the central repository: cities, nodes and front ends. Every role may ask.
func (c *Client) Registry(ctx context.Context) (*RegistryView, error) {
	return c.registry(ctx, dems.UserID{})
}

// registry asks with the token of a user.
func (c *Client) registry(ctx context.Context, user dems.UserID) (*RegistryView, error) {
	view, err := fetch[RegistryView](ctx, c, &request{method: http.MethodGet, path: "/v1/registry", user: user})
	if err != nil {
		return nil, err
	}

	view.Zones = zonesOf(view.Body)
	return view, nil
}

// ClusterStatus returns what a front end knows of the nodes. It is for auditors, operators and monitors.
func (c *Client) ClusterStatus(ctx context.Context) (*ClusterView, error) {
	return fetch[ClusterView](ctx, c, &request{method: http.MethodGet, path: "/v1/cluster"})
}

// Trouble sums up the problems that will soon stop the sale or lose data. Managers may ask, too.
func (c *Client) Trouble(ctx context.Context) (*TroubleView, error) {
	return fetch[TroubleView](ctx, c, &request{method: http.MethodGet, path: "/v1/trouble"})
}

// TransferLeadership hands leadership over to a node; "" is any other than the leader.
func (c *Client) TransferLeadership(ctx context.Context, to cluster.NodeID) (*Transferred, error) {
	return fetch[Transferred](ctx, c, &request{method: http.MethodPost, path: "/v1/cluster/leader",
		body: map[string]cluster.NodeID{"to": to}})
}

// Incidents returns what happened to the cluster from a sequence on, as a majority of the nodes has
// it. To follow, ask again from the last sequence plus 1. It is for auditors and operators.
func (c *Client) Incidents(ctx context.Context, from uint64) (*IncidentList, error) {
	list, err := fetch[IncidentList](ctx, c, &request{method: http.MethodGet,
		path: fmt.Sprintf("/v1/incidents?from=%d", from)})

	hasNewKind := func(incident cluster.Incident) bool { return incident.Kind == 0 }
	if err == nil && slices.ContainsFunc(list.Incidents, hasNewKind) {
		list.Unknown, _ = decodeEach(list.Body, new(IncidentList), newNames) // it has been read once
	}
	return list, err
}

// ReplaceNode has a node removed, emptied and added again. It returns when that is decided;
// ClusterStatus shows the progress. A request that may have arrived is not sent again, because a
// second one might replace the node twice. The error is Indeterminate then; look at the cluster.
func (c *Client) ReplaceNode(ctx context.Context, id cluster.NodeID) (*Replacing, error) {
	if !cluster.ValidName(string(id)) { // it must not become a part of an address
		return nil, &Error{Code: dems.NotFound,
			Detail: fmt.Sprintf("There is no node %.40q. The cluster status lists the nodes.", string(id))}
	}
	return fetch[Replacing](ctx, c, &request{method: http.MethodPost,
		path: "/v1/cluster/nodes/" + string(id) + "/replace", once: true})
}

// InjectFault makes a node, or its network, misbehave for a drill. The error is NotFound where the
// cluster was not started for drills. Like ReplaceNode it sends nothing twice. Durations are in
// whole milliseconds.
func (c *Client) InjectFault(ctx context.Context, id cluster.NodeID, fault cluster.Fault) (*Injected, error) {
	if (fault.Delay%time.Millisecond + fault.Jitter%time.Millisecond + fault.Lasts%time.Millisecond) != 0 {
		return nil, &Error{Code: dems.MalformedRequest,
			Detail: "A fault's delays and duration must be whole milliseconds."}
	}
	return fetch[Injected](ctx, c, &request{method: http.MethodPost, path: "/v1/faults", body: fault.Body(id),
		once: true})
}

// EndFaults ends all faults on all nodes that can be reached. The error is NotFound where the
// cluster was not started for drills.
func (c *Client) EndFaults(ctx context.Context) (*FaultsEnded, error) {
	return fetch[FaultsEnded](ctx, c, &request{method: http.MethodDelete, path: "/v1/faults"})
}

// Identity returns the identity of the client's user, as the front end sees it. It needs no token.
func (c *Client) Identity(ctx context.Context) (*IdentityView, error) {
	return fetch[IdentityView](ctx, c, &request{method: http.MethodGet, path: "/v1/identity", user: c.user})
}

// Revoke declares void everything that was issued to a subject before now: a user, or
// operator/alice, auditor/backup, frontend/fe2, node/n4.
func (c *Client) Revoke(ctx context.Context, subject string) (*Revoked, error) {
	return fetch[Revoked](ctx, c, &request{method: http.MethodPost, path: "/v1/revocations",
		body: map[string]string{"subject": subject}})
}

// Revocations returns the revocations of tokens and certificates that have not expired by
// themselves.
func (c *Client) Revocations(ctx context.Context) (*RevocationList, error) {
	return fetch[RevocationList](ctx, c, &request{method: http.MethodGet, path: "/v1/revocations"})
}

// CityLog returns the records of a city's log from record number from on, as many as the front end
// gives at once. The next page begins at First + len(Records). A page without records is the end of
// the log. First is greater than from if the records between them were trimmed or lost.
func (c *Client) CityLog(ctx context.Context, city dems.City, from uint64) (*CityLogPage, error) {
	if !city.Valid() {
		return nil, &Error{Code: dems.MalformedRequest, Detail: "A city must be three letters, such as TOR."}
	}
	r := &request{method: http.MethodGet, path: fmt.Sprintf("/v1/logs/%s?from=%d", city, from), accept: linesType,
		decode: checkLogEnd}
	answer, err := c.do(ctx, r)
	if err != nil {
		return nil, err
	}
	page := &CityLogPage{
		Reply: newReply(r, answer),
		First: headerNumber(answer.header, "Dems-Log-First"),
		Total: headerNumber(answer.header, "Dems-Log-Total"),
	}
	for line := range bytes.Lines(answer.body) {
		if record := bytes.TrimSpace(line); len(record) > 0 {
			page.Records = append(page.Records, record)
		}
	}
	if page.First < from && len(page.Records) > 0 {
		return nil, &Error{Code: dems.Internal, Status: http.StatusOK, Endpoint: answer.endpoint,
			Detail: fmt.Sprintf("The client requested records starting at %d, but received records starting at %d. "+
				"Use a client of the same version as the front end.", from, page.First)}
	}
	return page, nil
}
