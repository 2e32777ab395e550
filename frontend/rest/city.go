package rest

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"time"
	_ "time/tzdata" // a container may have no tz database
	"unicode"

	"dems"
	"dems/cluster"
	"dems/frontend/rest/internal/api"
	"dems/internal/input"
)

// cityBody is the body of PUT /v1/cities/{city}.
type cityBody struct {
	Name string  `json:"name"`
	Zone *string `json:"zone"`
}

// shownCity is a city in an answer.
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
		state, _ := a.catalogue.fresh(ctx) // the change is made, so the answer must not fail for want of the zone
		city.Zone = state.Zone(city.City)
	}
	return x.encode(struct {
		Outcome string `json:"outcome"`
		shownCity
	}{done, city})
}

// cityChange returns the change that a request to put a city asks for.
func (x *exchange) cityChange() (cluster.Change, error) {
	body := x.body.(*cityBody)
	name := strings.Join(strings.FieldsFunc(input.Trim(body.Name), isBlank), " ")
	x.asked = []any{"cityName", name[:min(len(name), dems.MaxCityNameBytes)]}

	code, ok := dems.ParseCity(x.variables["city"])
	if !ok {
		return cluster.Change{}, api.Malformed("%s is no city; write three letters, as in VAN.",
			api.Shown(x.variables["city"]))
	}

	change := cluster.Change{Kind: cluster.PutCity, City: dems.NamedCity{City: code, Name: name}}
	if body.Zone == nil {
		return change, nil
	}

	change.Kind = cluster.PutZone
	if change.Zone, ok = parseZone(*body.Zone); !ok {
		return cluster.Change{}, api.Malformed(
			"%s is no time zone; write its name in the tz database, as in America/Vancouver.", api.Shown(*body.Zone))
	}
	x.asked = append(x.asked, "zone", change.Zone)
	return change, nil
}

// nameOf returns the name of a city that has to exist.
func (a *administration) nameOf(ctx context.Context, city dems.City) (string, error) {
	cities, err := a.catalogue.Cities(ctx, city)
	if err != nil {
		return "", err
	}

	at := slices.IndexFunc(cities, func(named dems.NamedCity) bool { return named.City == city })
	if at < 0 {
		return "", api.Malformed("The cluster has no city %s yet, so the body needs its name, too.", city)
	}
	return cities[at].Name, nil
}

// isBlank reports whether a character is a space of any width. Line ends are none.
func isBlank(r rune) bool { return unicode.Is(unicode.Zs, r) }

// parseZone returns the name that a time zone has in the tz database. It also reads most names in another letter
// case, or with spaces for underscores.
func parseZone(text string) (string, bool) {
	text = strings.ReplaceAll(input.Trim(text), " ", "_")
	if len(text) > dems.MaxZoneBytes {
		return "", false
	}

	for _, name := range []string{text, capitalised(text), strings.ToUpper(text)} {
		if isZone(name) {
			return name, true
		}
	}
	return "", false
}

// isZone reports whether a name stands for the same time zone on every machine. Go also loads Local, and
// whatever else lies among a machine's zones, such as localtime and posix/UTC.
func isZone(name string) bool {
	if name == "" || name == "Local" || !unicode.IsUpper(rune(name[0])) {
		return false
	}

	_, err := time.LoadLocation(name)
	return err == nil
}

// capitalised returns a text in which each word has a capital and then small letters.
func capitalised(text string) string {
	inWord := false
	return strings.Map(func(r rune) rune {
		begins := !inWord
		inWord = unicode.IsLetter(r)
		if begins {
			return unicode.ToUpper(r)
		}
		return unicode.ToLower(r)
	}, text)
}
