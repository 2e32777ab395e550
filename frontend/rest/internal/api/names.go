package api

import (
	"context"
	"encoding/json/v2"
	"errors"
	"slices"

	"dems"
	"dems/internal/advice"
)

// Names looks up cities and event types that the front end may not know yet.
type Names interface {
	// Cities returns the cluster's cities. If one of wanted is missing from the result, the cluster doesn't have it.
	Cities(ctx context.Context, wanted ...dems.City) (dems.Cities, error)
	// FreshTypes returns the event types, including every type that was added before the request arrived.
	FreshTypes(ctx context.Context) ([]dems.NamedType, error)
}

// Parse is like known.Parse, but known may be outdated. Before Parse rejects request because of an unknown city or
// type, it updates known from names and tries again.
func Parse(ctx context.Context, known *dems.Catalogue, names Names, request *dems.Request) (dems.Command, error) {
	command, err := parseKnown(known, request)
	if err == nil {
		return command, nil
	}

	if code := dems.CodeOf(err); code == dems.InvalidUserID || code == dems.InvalidEventID {
		if err := learnCities(ctx, known, names, citiesOf(request)...); err != nil {
			return dems.Command{}, err
		}
		command, err = parseKnown(known, request)
	}

	if err != nil && dependsOnTypes(known, request, err) {
		if err := learnTypes(ctx, known, names); err != nil {
			return dems.Command{}, err
		}
		command, err = parseKnown(known, request)
	}
	return command, withTypes(err, known)
}

// withTypes adds the list of the cluster's types to an InvalidEventType error, if the cluster has custom types. It
// returns any other err unchanged.
func withTypes(err error, known *dems.Catalogue) error {
	refusal, ok := errors.AsType[*dems.Error](err)
	if !ok || refusal.Code != dems.InvalidEventType || len(known.Types) <= len(dems.EventTypes) {
		return err
	}

	var names []string
	for _, named := range known.Types {
		names = append(names, named.Name)
	}
	detail := refusal.Detail + " This cluster has " + advice.Choices(names) + "."
	return &dems.Error{Code: refusal.Code, Detail: detail, Item: refusal.Item}
}

// parseKnown parses request with the types in known, except for addType. Catalogue.Parse would turn "plays" into "play"
// if it knew that type. A retried addType could then become a different command on another front end, and wouldn't be
// recognised as a retry. So for addType, the nodes decide whether the name is a plural.
func parseKnown(known *dems.Catalogue, request *dems.Request) (dems.Command, error) {
	if request.Op == dems.AddType.String() {
		return known.Cities.Parse(*request)
	}
	return known.Parse(*request)
}

// dependsOnTypes reports whether refusal, the error from parsing request, might be caused by a type that is missing
// from known. To find out, it parses request again, accepting every well-formed type name, and checks whether the error
// stays the same.
func dependsOnTypes(known *dems.Catalogue, request *dems.Request, refusal error) bool {
	lenient := dems.Catalogue{Cities: known.Cities, AnyType: true}
	_, err := lenient.Parse(*request)
	return !isSameRefusal(err, refusal)
}

// isSameRefusal reports whether a and b are both a *dems.Error, with the same code and detail. The code alone is not
// enough: a request with one unknown type and one malformed type gets InvalidEventType for either of them.
func isSameRefusal(a, b error) bool {
	first, isFirstTyped := errors.AsType[*dems.Error](a)
	second, isSecondTyped := errors.AsType[*dems.Error](b)
	return isFirstTyped && isSecondTyped && first.Code == second.Code && first.Detail == second.Detail
}

// ParseBrowse is like known.ParseBrowse, but first updates known from names if request uses an unknown city or type.
func ParseBrowse(ctx context.Context, known *dems.Catalogue, names Names, request *dems.Request) (dems.Browse, error) {
	// Ignore parse errors here, because known.ParseBrowse reports them below.
	city, _ := dems.ParseCity(request.City)
	id, _ := dems.ParseEventID(request.EventID)
	var after dems.EventKey
	_ = after.UnmarshalText([]byte(request.After))

	if err := learnCities(ctx, known, names, city, id.City); err != nil {
		return dems.Browse{}, err
	}
	if lacksType(known, request.EventType) || lacksType(known, after.TypeName) {
		if err := learnTypes(ctx, known, names); err != nil {
			return dems.Browse{}, err
		}
	}

	browse, err := known.ParseBrowse(*request)
	if err == nil && lacksType(known, after.TypeName) {
		return dems.Browse{}, Malformed("after must be the value of next from the previous page.")
	}
	return browse, withTypes(err, known)
}

// lacksType reports whether text is a well-formed type name that is missing from known.
func lacksType(known *dems.Catalogue, text string) bool {
	lenient := dems.Catalogue{AnyType: true}
	_, wellFormed := lenient.ParseType(text)
	_, found := known.ParseType(text)
	return wellFormed && !found
}

func learnTypes(ctx context.Context, known *dems.Catalogue, names Names) error {
	types, err := names.FreshTypes(ctx)
	if err == nil {
		known.Types = types
	}
	return err
}

func learnCities(ctx context.Context, known *dems.Catalogue, names Names, wanted ...dems.City) error {
	if !LacksCity(known.Cities, wanted...) {
		return nil
	}

	cities, err := names.Cities(ctx, wanted...)
	if err == nil {
		known.Cities = cities
	}
	return err
}

// LacksCity reports whether one of the wanted cities is well formed and not known.
func LacksCity(known dems.Cities, wanted ...dems.City) bool {
	return slices.ContainsFunc(wanted, func(city dems.City) bool { return city.Valid() && !known.Has(city) })
}

// citiesOf returns the cities of the well-formed user IDs and event IDs in a request.
func citiesOf(request *dems.Request) (cities []dems.City) {
	op, _ := dems.ParseOp(request.Op)
	values := []string{request.By}
	for p := range op.Parameters().All() {
		values = append(values, *request.Field(p))
	}

	var items []struct {
		EventID string `json:"eventID"`
	}
	_ = json.Unmarshal([]byte(request.Items), &items) // Parse refuses a malformed list
	for _, item := range items {
		values = append(values, item.EventID)
	}

	for _, value := range values {
		if user, ok := dems.ParseUserID(value); ok {
			cities = append(cities, user.City)
		}
		if event, ok := dems.ParseEventID(value); ok {
			cities = append(cities, event.City)
		}
	}
	return cities
}
