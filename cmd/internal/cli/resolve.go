package cli

import (
	"context"
	"strings"

	"dems"
	"dems/client"
)

// ResolveType returns key with its type spelled as in the cluster's responses, so that the two can be compared. Users
// may type plays for the custom type play, but plays can also be a separate type, so only the cluster's catalogue can
// tell. An unknown type is left as it is.
func ResolveType(ctx context.Context, api *client.Client, key dems.EventKey) (dems.EventKey, error) {
	if key.Type != dems.OwnType || !strings.HasSuffix(key.TypeName, "s") {
		return key, nil
	}

	catalogue, err := api.Catalogue(ctx)
	if err != nil {
		return key, err
	}
	if resolved, known := catalogue.ParseType(key.TypeName); known {
		return resolved.WithID(key.ID), nil
	}
	return key, nil
}
