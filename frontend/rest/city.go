package rest

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"unicode"

	"dems"
	"dems/cluster"
	"dems/frontend/rest/internal/api"
	"dems/internal/program/input"
	"dems/internal/program/zone"
)

// cityBody is the body of PUT /v1/cities/{city}.
type cityBody struct {
	Name string  `json:"name"`
	Zone *string `json:"zone"`
}

// shownCity is the JSON of a city in a response.
type shownCity struct {
	dems.NamedCity
	Zone string `json:"zone,omitzero"`
}

// putCity adds or renames a city, or gives it a time zone.
func (a *administration) putCity(ctx context.Context, x *exchange) error {
	change, err := x.cityChange()
	if err != nil {
		return err
	}

	city := shownCity{NamedCity: change.City, Zone: change.Zone}
	if change.Kind == cluster.PutZone && city.Name == "" {
		if city.Name, err = a.nameOf(ctx, city.City); err != nil {
			return err
		}
	}

	changed, err := a.change(ctx, x, change)
	if err != nil {
		return err
	}

	done := "updated"
	if changed.Created {
		done, x.status = "created", http.StatusCreated
	} else if city.Zone == "" {
		state, _ := a.catalogue.fresh(ctx) // the change has succeeded, so on error, just omit the zone
		city.Zone = state.Zone(city.City)
	}
	return x.encode(struct {
		Outcome string `json:"outcome"`
		shownCity
	}{done, city})
}

// cityChange converts a request to PUT /v1/cities/{city} into a change.
func (x *exchange) cityChange() (cluster.Change, error) {
	body := x.body.(*cityBody)
	name := strings.Join(strings.FieldsFunc(input.Trim(body.Name), isBlank), " ")
	x.auditFields = []any{"cityName", name[:min(len(name), dems.MaxCityNameBytes)]}

	code, ok := dems.ParseCity(x.variables["city"])
	if !ok {
		return cluster.Change{}, api.Malformed("%s is not a valid city. Use three letters, such as VAN.",
			api.Shown(x.variables["city"]))
	}

	change := cluster.Change{Kind: cluster.PutCity, City: dems.NamedCity{City: code, Name: name}}
	if body.Zone == nil {
		return change, nil
	}

	change.Kind = cluster.PutZone
	if change.Zone, ok = zone.Parse(*body.Zone); !ok {
		return cluster.Change{}, api.Malformed(
			"%s is not a known time zone. Use a name from the tz database, such as America/Vancouver.", api.Shown(*body.Zone))
	}
	x.auditFields = append(x.auditFields, "zone", change.Zone)
	return change, nil
}

// nameOf returns the current name of city, or an error if the cluster has no such city.
func (a *administration) nameOf(ctx context.Context, city dems.City) (string, error) {
	cities, err := a.catalogue.Cities(ctx, city)
	if err != nil {
		return "", err
	}

	at := slices.IndexFunc(cities, func(named dems.NamedCity) bool { return named.City == city })
	if at < 0 {
		return "", api.Malformed("The city %s does not exist yet, so the body must also include its name.", city)
	}
	return cities[at].Name, nil
}

// isBlank reports whether r is a space of any width. Tabs and line breaks don't count.
func isBlank(r rune) bool { return unicode.Is(unicode.Zs, r) }
