package client

import (
	"context"
	"encoding/json/v2"
	"fmt"
	"net/http"
	"unicode/utf8"

	"dems"
)

// TypeList is the result of Types. It lists the three built-in event types, followed by the custom types sorted by
// name.
type TypeList struct {
	Reply
	Types []dems.NamedType `json:"types"`
}

// SettingsView is the result of Settings and PutSettings.
type SettingsView struct {
	Reply
	dems.Settings
}

// AddType adds an event type, or changes the label of an existing one. An empty label keeps the current label. It
// requires the manager role. The result's NamedType contains the name as the cluster spells it.
func (c *Client) AddType(ctx context.Context, name, label string) (*Result, error) {
	ofType, err := parseType(name)
	if err != nil {
		return nil, err
	}

	return c.Do(ctx, dems.Command{Op: dems.AddType, Event: ofType, Label: label})
}

// ListEventsOfType is like ListEventAvailability, but takes the name of any event type, including a custom one.
func (c *Client) ListEventsOfType(ctx context.Context, name string) (*Result, error) {
	ofType, err := parseType(name)
	if err != nil {
		return nil, err
	}
	return c.Do(ctx, dems.Command{Op: dems.ListEventAvailability, Event: ofType})
}

// parseType reads the name of a type as people write it. Only a front end knows whether the type exists.
func parseType(name string) (dems.EventKey, error) {
	catalogue := dems.Catalogue{AnyType: true}

	ofType, valid := catalogue.ParseType(name)
	if !valid {
		return dems.EventKey{}, &Error{Code: dems.InvalidEventType, Detail: fmt.Sprintf(
			"%.40q is not valid: a type name must consist of 2 to %d letters and digits.", name, dems.MaxTypeNameBytes)}
	}
	return ofType, nil
}

// Types returns the cluster's event types and their labels. Any role can call it.
func (c *Client) Types(ctx context.Context) (*TypeList, error) {
	return fetch[TypeList](ctx, c, &request{method: http.MethodGet, path: "/v1/types", user: c.user})
}

// Settings returns the cluster's settings, which operators can change. Any role can call it.
func (c *Client) Settings(ctx context.Context) (*SettingsView, error) {
	return fetch[SettingsView](ctx, c, &request{method: http.MethodGet, path: "/v1/settings", user: c.user})
}

// PutSettings replaces the cluster's settings. A nil MonthlyLimit removes the limit, whereas any other nil field
// keeps its current value. Customers keep their existing seats. It requires the operator role, and is safe to retry.
func (c *Client) PutSettings(ctx context.Context, settings dems.Settings) (*SettingsView, error) {
	return c.putSettings(ctx, settings)
}

// PutCloseWhenOver is like PutSettings, but changes only CloseWhenOver and keeps the monthly limit.
func (c *Client) PutCloseWhenOver(ctx context.Context, closes bool) (*SettingsView, error) {
	return c.putSettings(ctx, map[string]bool{"closeWhenOver": closes})
}

// PutCloseCustomWhenOver is like PutSettings, but changes only CloseCustomWhenOver.
func (c *Client) PutCloseCustomWhenOver(ctx context.Context, closes bool) (*SettingsView, error) {
	return c.putSettings(ctx, map[string]bool{"closeCustomWhenOver": closes})
}

// PutCloseAtEnd is like PutSettings, but changes only CloseAtEnd.
func (c *Client) PutCloseAtEnd(ctx context.Context, closes bool) (*SettingsView, error) {
	return c.putSettings(ctx, map[string]bool{"closeAtEnd": closes})
}

// PutOfflineDoors is like PutSettings, but changes only OfflineDoors.
func (c *Client) PutOfflineDoors(ctx context.Context, allows bool) (*SettingsView, error) {
	return c.putSettings(ctx, map[string]bool{"offlineDoors": allows})
}

func (c *Client) putSettings(ctx context.Context, body any) (*SettingsView, error) {
	return fetch[SettingsView](ctx, c, &request{method: http.MethodPut, path: "/v1/settings", body: body})
}

// PutCityZone sets a city's time zone, such as America/Vancouver. If name is not empty, it also adds or renames the
// city, like PutCity. Otherwise, the city must already exist. It requires the operator role, and is safe to retry.
func (c *Client) PutCityZone(ctx context.Context, city dems.City, name, zone string) (*CityChange, error) {
	if !utf8.ValidString(zone) {
		return nil, &Error{Code: dems.MalformedRequest, Detail: fmt.Sprintf("The time zone %.64q is not valid UTF-8.", zone)}
	}

	body := map[string]string{"zone": zone}
	if name != "" {
		body["name"] = name
	}
	return c.putCity(ctx, city, body)
}

// zonesOf extracts the cities' time zones from registry, the JSON body of a Registry response.
func zonesOf(registry []byte) (zones []dems.CityZone) {
	var body struct {
		Cities []struct {
			City string `json:"city"`
			Zone string `json:"zone"`
		} `json:"cities"`
	}
	_ = json.Unmarshal(registry, &body) // the body has already been decoded successfully

	for _, named := range body.Cities {
		if city, valid := dems.ParseCity(named.City); valid && named.Zone != "" {
			zones = append(zones, dems.CityZone{City: city, Zone: named.Zone})
		}
	}
	return zones
}

// Catalogue returns the cluster's cities, time zones, event types and settings, using three requests. The catalogue's
// Parse methods interpret names in the same way as the cluster.
func (c *Client) Catalogue(ctx context.Context) (*dems.Catalogue, error) {
	registry, err := c.registry(ctx, c.user)
	if err != nil {
		return nil, err
	}
	list, err := c.Types(ctx)
	if err != nil {
		return nil, err
	}
	view, err := c.Settings(ctx)
	if err != nil {
		return nil, err
	}
	return &dems.Catalogue{
		Cities: registry.Cities, Zones: registry.Zones, Types: list.Types, Settings: view.Settings, Level: uint8(registry.Level),
	}, nil
}
