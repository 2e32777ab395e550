package client

import (
	"context"
	"fmt"
	"net/http"
	"time"
	"unicode/utf8"

	"dems"
	"dems/cluster"
)

// Upgraded is the result of UpgradeCluster.
type Upgraded struct {
	Reply
	Outcome string        `json:"outcome"` // always "upgraded"
	Level   cluster.Level `json:"level"`
}

// LossAccepted is the result of AcceptLoss.
type LossAccepted struct {
	Reply
	Outcome string `json:"outcome"` // always "accepted"
}

// NodeChange is the result of PutNode and RemoveNode.
type NodeChange struct {
	Reply
	Outcome string         `json:"outcome"` // always "accepted"
	Node    cluster.NodeID `json:"node"`
	Address string         `json:"address,omitzero"` // set by PutNode
}

// CityChange is the result of PutCity.
type CityChange struct {
	Reply
	Outcome string `json:"outcome"` // "created" or "updated"
	dems.NamedCity
	Zone string `json:"zone,omitzero"`
}

// Trimmed is the result of TrimHistory. Its counts are zero if an earlier attempt already deleted the history.
type Trimmed struct {
	Reply
	Outcome       string        `json:"outcome"` // always "trimmed"
	Before        time.Time     `json:"before"`
	Segments      uint64        `json:"segments"`        // the number of segments deleted
	Records       uint64        `json:"records"`         // the number of records in those segments
	Level1Records uint64        `json:"level1Records"`   // the number of deleted city log records from feature level 1
	After         dems.Position `json:"after"`           // the oldest position from which the change feed can be read
	Oldest        time.Time     `json:"oldest,omitzero"` // the time of the oldest remaining record; zero if there is none

	// Stopped is set if a record with a time in the future stopped the trim. It is a human-readable explanation that
	// says what to do.
	Stopped string `json:"stopped,omitempty"`
}

// UpgradeCluster raises the cluster's feature level, which cannot be undone. It fails with UpgradeBlocked unless every
// node and front end confirms that it supports the new level. Like PutNode, RemoveNode and PutCity, it requires the
// operator role and is safe to retry.
func (c *Client) UpgradeCluster(ctx context.Context) (*Upgraded, error) {
	return fetch[Upgraded](ctx, c, &request{method: http.MethodPost, path: "/v1/cluster/upgrade"})
}

// UpgradeClusterTo is like UpgradeCluster, but raises the cluster to the given level instead of the highest one.
func (c *Client) UpgradeClusterTo(ctx context.Context, level cluster.Level) (*Upgraded, error) {
	path := fmt.Sprintf("/v1/cluster/upgrade?to=%d", level)
	return fetch[Upgraded](ctx, c, &request{method: http.MethodPost, path: path})
}

// AcceptLoss gives up the changes that the cluster has lost in a rollback, and resumes sales and email on every server.
// The lost tickets stay invalid, and their numbers are skipped. It requires the operator role, and is safe to retry. Below
// feature level 11, it fails with UpgradeRequired.
func (c *Client) AcceptLoss(ctx context.Context) (*LossAccepted, error) {
	return fetch[LossAccepted](ctx, c, &request{method: http.MethodPost, path: "/v1/cluster/accept-loss"})
}

// PutNode adds a node at address (HOST:PORT), or changes an existing node's address. It returns as soon as the change
// has been accepted. A new node has finished joining when ClusterStatus shows its phase as cluster.Joined. The request
// can be rejected with UnsafeChange.
func (c *Client) PutNode(ctx context.Context, id cluster.NodeID, address string) (*NodeChange, error) {
	return c.changeNode(ctx, http.MethodPut, id, map[string]string{"address": address})
}

// RemoveNode permanently removes a node. It returns as soon as the change has been accepted, and the removal is
// complete when ClusterStatus no longer lists the node. The request can be rejected with UnsafeChange or NotFound.
func (c *Client) RemoveNode(ctx context.Context, id cluster.NodeID) (*NodeChange, error) {
	return c.changeNode(ctx, http.MethodDelete, id, nil)
}

func (c *Client) changeNode(ctx context.Context, method string, id cluster.NodeID, body any) (*NodeChange, error) {
	if !cluster.ValidName(string(id)) { // id becomes part of the URL, so it must be checked here
		return nil, &Error{Code: dems.MalformedRequest, Detail: fmt.Sprintf(
			"%.40q is not a valid node ID. Use 1 to 32 lowercase letters, digits and hyphens, beginning with a letter.", string(id))}
	}

	r := &request{method: method, path: "/v1/cluster/nodes/" + string(id), body: body}
	return fetch[NodeChange](ctx, c, r)
}

// PutCity adds or renames a city. Once it returns, the city is available on every front end. The request can be
// rejected with UnsafeChange if the cluster already has dems.MaxCities cities.
func (c *Client) PutCity(ctx context.Context, city dems.City, name string) (*CityChange, error) {
	return c.putCity(ctx, city, map[string]string{"name": name})
}

func (c *Client) putCity(ctx context.Context, city dems.City, body map[string]string) (*CityChange, error) {
	if !city.Valid() {
		return nil, &Error{Code: dems.MalformedRequest, Detail: "A city must be three letters, such as VAN."}
	}
	if name := body["name"]; !utf8.ValidString(name) { // the JSON encoder would silently replace the invalid bytes
		return nil, &Error{Code: dems.MalformedRequest, Detail: fmt.Sprintf("The name %.64q is not valid UTF-8.", name)}
	}

	r := &request{method: http.MethodPut, path: "/v1/cities/" + city.String(), body: body}
	return fetch[CityChange](ctx, c, r)
}

// TrimHistory permanently deletes, on all nodes, the history segments that are entirely older than before. It requires
// the operator role, and is safe to retry. The request can be rejected with MalformedRequest if before is more
// than a day in the future.
func (c *Client) TrimHistory(ctx context.Context, before time.Time) (*Trimmed, error) {
	body := map[string]string{"before": before.UTC().Format(time.RFC3339Nano)}
	return fetch[Trimmed](ctx, c, &request{method: http.MethodPost, path: "/v1/history/trim", body: body})
}
