package client

import (
	"context"
	"encoding/json/v2"
	"slices"

	"dems"
)

type guestKeys struct {
	Keys []dems.GuestKey `json:"keys"`
}

// KeyGuests returns a keyed hash for each of hashes, from which demsctl import makes the IDs of guests. The key is a
// secret of the cluster that never changes. It requires the manager role and feature level 11.
func (c *Client) KeyGuests(ctx context.Context, hashes []uint64) ([]uint64, error) {
	keys := make([]uint64, 0, len(hashes))
	for some := range slices.Chunk(hashes, dems.MaxGuestKeys) {
		body := guestKeys{make([]dems.GuestKey, len(some))}
		for i, hash := range some {
			body.Keys[i] = dems.GuestKey(hash)
		}

		keyed, err := uploadJSON[guestKeys](ctx, c, "/v1/import/guest-keys", &body)
		if err != nil {
			return nil, err
		}
		if len(keyed.Keys) != len(some) {
			return nil, &Error{Code: dems.Internal, Detail: "The front end returned the wrong number of keys."}
		}
		for _, key := range keyed.Keys {
			keys = append(keys, uint64(key))
		}
	}
	return keys, nil
}

// GuestRecord returns what event remembers of its guests. The record is empty if the event does not exist. It requires
// the manager role.
func (c *Client) GuestRecord(ctx context.Context, event dems.EventKey) (*dems.GuestRecord, error) {
	return uploadJSON[dems.GuestRecord](ctx, c, "/v1/import/guest-record", map[string]any{"event": event})
}

// LinkGuests adds links to the GuestRecord of event, and replaces those with the same keys. It does nothing if the event
// does not exist. It requires the manager role and feature level 11. After an error, some of the links may have been
// stored, and it is safe to call it again.
func (c *Client) LinkGuests(ctx context.Context, event dems.EventKey, links []dems.GuestLink) error {
	for some := range slices.Chunk(links, dems.MaxPage) {
		_, err := uploadJSON[struct{}](ctx, c, "/v1/import/guest-links", map[string]any{"event": event, "links": some})
		if err != nil {
			return err
		}
	}
	return nil
}

// uploadJSON is upload for a request that is safe to repeat, with body as the file.
func uploadJSON[T any](ctx context.Context, c *Client, path string, body any) (*T, error) {
	content, err := json.Marshal(body)
	if err != nil {
		return nil, &Error{Code: dems.MalformedRequest, Detail: "The request can't be encoded.", Err: err}
	}
	return upload[T](ctx, c, &request{path: path, harmless: true}, &Spreadsheet{Content: content})
}
