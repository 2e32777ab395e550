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

// Registry returns the cluster's cities, nodes and front ends. Any role can call it.
func (c *Client) Registry(ctx context.Context) (*RegistryView, error) {
	return c.registry(ctx, dems.UserID{})
}

// registry is like Registry, but sends user's token.
func (c *Client) registry(ctx context.Context, user dems.UserID) (*RegistryView, error) {
	view, err := fetch[RegistryView](ctx, c, &request{method: http.MethodGet, path: "/v1/registry", user: user})
	if err != nil {
		return nil, err
	}

	view.Zones = zonesOf(view.Body)
	return view, nil
}

// ClusterStatus returns the state of the nodes, as seen by a front end. It requires the auditor, operator or monitor
// role.
func (c *Client) ClusterStatus(ctx context.Context) (*ClusterView, error) {
	return fetch[ClusterView](ctx, c, &request{method: http.MethodGet, path: "/v1/cluster"})
}

// Trouble summarises any problems that could soon stop sales or cause data loss. Unlike ClusterStatus, it is also
// available to managers.
func (c *Client) Trouble(ctx context.Context) (*TroubleView, error) {
	return fetch[TroubleView](ctx, c, &request{method: http.MethodGet, path: "/v1/trouble"})
}

// TransferLeadership makes the given node the leader. If to is empty, the cluster chooses a node other than the current
// leader. If the outcome is unknown, the client doesn't retry, because each attempt pauses writes and could move
// leadership again. The error is then Indeterminate, and you should check the cluster status.
func (c *Client) TransferLeadership(ctx context.Context, to cluster.NodeID) (*Transferred, error) {
	return fetch[Transferred](ctx, c, &request{method: http.MethodPost, path: "/v1/cluster/leader",
		body: map[string]cluster.NodeID{"to": to}, once: true})
}

// Incidents returns the cluster's incidents, starting at the sequence number from. They are confirmed by a majority of
// the nodes. To poll for new ones, call it again with the last sequence number plus 1. It requires the auditor or
// operator role.
func (c *Client) Incidents(ctx context.Context, from uint64) (*IncidentList, error) {
	list, err := fetch[IncidentList](ctx, c, &request{method: http.MethodGet,
		path: fmt.Sprintf("/v1/incidents?from=%d", from)})

	// A kind from a newer version decodes as 0 without an error, so a second pass is needed to put its name in Unknown.
	hasNewKind := func(incident cluster.Incident) bool { return incident.Kind == 0 }
	if err == nil && slices.ContainsFunc(list.Incidents, hasNewKind) {
		list.Unknown, _ = decodeEach(list.Body, new(IncidentList), newNames) // the body is known to be decodable
	}
	return list, err
}

// ReplaceNode removes a node from the cluster, moves its data aside and adds it back. It returns as soon as the
// replacement has been accepted, and ClusterStatus shows the progress. If the request may have reached the cluster, the
// client doesn't retry it, because that could replace the node twice. The error is then Indeterminate, and you should
// check the cluster status.
func (c *Client) ReplaceNode(ctx context.Context, id cluster.NodeID) (*Replacing, error) {
	if !cluster.ValidName(string(id)) { // id becomes part of the URL, so it must be checked here
		return nil, &Error{Code: dems.NotFound,
			Detail: fmt.Sprintf("There is no node %.40q. The cluster status lists the nodes.", string(id))}
	}
	return fetch[Replacing](ctx, c, &request{method: http.MethodPost,
		path: "/v1/cluster/nodes/" + string(id) + "/replace", once: true})
}

// InjectFault makes a node or its network misbehave, for a drill. It fails with NotFound unless the cluster was started
// with --enable-faults. Like ReplaceNode, it never retries a request that may have arrived. Durations must be whole
// milliseconds.
func (c *Client) InjectFault(ctx context.Context, id cluster.NodeID, fault cluster.Fault) (*Injected, error) {
	if (fault.Delay%time.Millisecond + fault.Jitter%time.Millisecond + fault.Lasts%time.Millisecond) != 0 {
		return nil, &Error{Code: dems.MalformedRequest,
			Detail: "A fault's delays and duration must be whole milliseconds."}
	}
	return fetch[Injected](ctx, c, &request{method: http.MethodPost, path: "/v1/faults", body: fault.Body(id),
		once: true})
}

// EndFaults clears all faults on all reachable nodes. It fails with NotFound unless the cluster was started with
// --enable-faults.
func (c *Client) EndFaults(ctx context.Context) (*FaultsEnded, error) {
	return fetch[FaultsEnded](ctx, c, &request{method: http.MethodDelete, path: "/v1/faults"})
}

// Identity returns the client's identity, as seen by the front end. It works without a token.
func (c *Client) Identity(ctx context.Context) (*IdentityView, error) {
	return fetch[IdentityView](ctx, c, &request{method: http.MethodGet, path: "/v1/identity", user: c.user})
}

// Revoke revokes all tokens and certificates that have been issued to subject so far. The subject is a user ID, or has
// a form such as operator/alice, auditor/backup, frontend/fe2 or node/n4.
func (c *Client) Revoke(ctx context.Context, subject string) (*Revoked, error) {
	return fetch[Revoked](ctx, c, &request{method: http.MethodPost, path: "/v1/revocations",
		body: map[string]string{"subject": subject}})
}

// Revocations returns the revocations whose tokens or certificates may not have expired yet.
func (c *Client) Revocations(ctx context.Context) (*RevocationList, error) {
	return fetch[RevocationList](ctx, c, &request{method: http.MethodGet, path: "/v1/revocations"})
}

// CityLog returns a page of a city's log, starting at record number from. The front end chooses the page size. The next
// page starts at First + len(Records), and an empty page marks the end of the log. First is greater than from if the
// records in between were trimmed or lost.
func (c *Client) CityLog(ctx context.Context, city dems.City, from uint64) (*CityLogPage, error) {
	if !city.Valid() {
		return nil, &Error{Code: dems.MalformedRequest, Detail: "A city must be three letters, such as TOR."}
	}
	r := &request{method: http.MethodGet, path: fmt.Sprintf("/v1/logs/%s?from=%d", city, from), accept: linesType}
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
