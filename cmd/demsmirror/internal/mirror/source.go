package mirror

import (
	"context"
	"fmt"
	"time"

	"dems"
	"dems/access"
	"dems/client"
	"dems/internal/program/zone"
)

// source is the cluster.
//
// The change feed and exports show a manager or a customer only a part of the data, without saying so. A token file can be
// replaced at any time, so the client does not read it. Instead, each client gets one token, whose role has been checked.
type source struct {
	config client.Config
	api    *client.Client // nil until connect has succeeded
	token  string         // of api
}

// connect makes api a client with the current token, and reports whether that is a new client.
func (s *source) connect(ctx context.Context) (isNew bool, err error) {
	var token string
	if s.config.Token != nil {
		if token, err = s.config.Token(dems.UserID{}); err != nil {
			return false, err
		}
	}
	if s.api != nil && token == s.token {
		return false, nil
	}

	config := s.config
	if config.Token != nil {
		config.Token = func(dems.UserID) (string, error) { return token, nil }
	}
	api, err := client.New(config)
	if err != nil {
		return false, err
	}
	if err := checkAccess(ctx, api); err != nil {
		api.Close()
		return false, err
	}

	s.close()
	s.api, s.token = api, token
	return true, nil
}

func (s *source) close() {
	if s.api != nil {
		s.api.Close()
	}
}

// checkAccess returns an error unless api can read all changes.
func checkAccess(ctx context.Context, api *client.Client) error {
	identity, err := api.Identity(ctx)
	switch {
	case err != nil:
		return err
	case identity.Authentication == "off":
	case identity.Role == "":
		return stopf("the cluster requires a token. Set DEMS_TOKEN or DEMS_TOKEN_FILE to a shop's token")
	case identity.Role != access.Shop.String() && identity.Role != access.Auditor.String() && identity.Role != access.Operator.String():
		return stopf("the token has the role %s, which cannot see all sales. Use a shop's or an auditor's token", identity.Role)
	}
	return nil
}

// zones has the time zone of each city that has one.
type zones map[text]*time.Location

// of returns the time zone in which the days of city are counted.
func (z zones) of(city text) *time.Location {
	if zone := z[city]; zone != nil {
		return zone
	}
	return time.UTC
}

// zones returns the current time zones. Setting one is not in the change feed, so they are read again for each page.
func (s *source) zones(ctx context.Context) (zones, error) {
	registry, err := s.api.Registry(ctx)
	if err != nil {
		return nil, err
	}

	found := zones{}
	for _, z := range registry.Zones {
		if found[text(z.City.String())], err = zone.Load(z.Zone); err != nil {
			return nil, fmt.Errorf("the time zone of %s: %w; upgrade demsmirror or this machine's time zone database", z.City, err)
		}
	}
	return found, nil
}
