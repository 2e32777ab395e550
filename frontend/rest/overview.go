package rest

import (
	"context"
	"slices"
	"strconv"

	"dems"
	"dems/access"
	"dems/cluster"
	"dems/frontend"
	"dems/frontend/rest/internal/api"
	"dems/frontend/rest/internal/lookups"
)

// overview serves the read-only routes about the cluster: the registry, status, incidents, city logs and revocations.
type overview struct {
	cluster   reporter
	catalogue *knownCatalogue
	lookups   lookups.Lookups
}

type reporter interface {
	standingSource
	Registry(ctx context.Context) (cluster.Registry, error)
	Status(ctx context.Context) cluster.Status
	Browse(ctx context.Context, browse dems.Browse) (frontend.Reply, error)
	Incidents(ctx context.Context, from uint64) ([]cluster.Incident, error)
	CityLog(ctx context.Context, city dems.City, first uint64) (cluster.CityLogPage, error)
	Revocations(ctx context.Context) ([]cluster.Revocation, error)
}

// registry serves the registry, together with the cities' time zones and the feature level.
func (o *overview) registry(ctx context.Context, x *exchange) error {
	registry, err := o.cluster.Registry(ctx)
	if err != nil {
		return err
	}
	state, err := o.catalogue.fresh(ctx)
	if err != nil {
		return err
	}

	cities := make([]shownCity, len(registry.Cities))
	for i, city := range registry.Cities {
		cities[i] = shownCity{NamedCity: city, Zone: state.Zone(city.City)}
	}

	standing := o.cluster.Standing()
	level := standing.Level
	if standing.Outdated == nil {
		level = max(level, cluster.Floor) // a cluster that is bootstrapping serves nothing until it gets there
	}
	return x.encode(struct {
		Cities []shownCity `json:"cities"` // shadows Registry.Cities
		cluster.Registry
		Level cluster.Level `json:"level"`
	}{cities, registry, level})
}

// status serves the cluster status, as this front end sees it.
func (o *overview) status(ctx context.Context, x *exchange) error {
	status := o.cluster.Status(ctx)
	o.addClosings(ctx, &status)
	return x.encode(status)
}

// incidents serves the cluster's incidents, starting at the log index in the query parameter from.
func (o *overview) incidents(ctx context.Context, x *exchange) error {
	from, err := x.from()
	if err != nil {
		return err
	}
	incidents, err := o.cluster.Incidents(ctx, from)
	if err != nil {
		return err
	}
	incidents = slices.Clone(incidents)
	for i := range incidents {
		if incidents[i].Count == 1 {
			incidents[i].Count = 0 // the JSON has a count only for repeated incidents
		}
	}
	return x.encode(map[string][]cluster.Incident{"incidents": incidents})
}

// cityLog serves a page of a city's log, starting at the record number in the query parameter from.
func (o *overview) cityLog(ctx context.Context, x *exchange) error {
	first, err := x.from()
	if err != nil {
		return err
	}
	city, ok := dems.ParseCity(x.variables["city"])
	cities, err := o.catalogue.Cities(ctx, city)
	if err != nil {
		return err
	}
	if !ok || !cities.Has(city) {
		return &dems.Error{Code: dems.NotFound,
			Detail: "The cluster has no such city. GET /v1/registry lists the cities."}
	}
	if x.who.Role == access.Manager && x.who.User.City != city {
		return &dems.Error{Code: dems.ForbiddenCity,
			Detail: "Managers can read only their own city's log. For another city, ask an auditor."}
	}
	page, err := o.cluster.CityLog(ctx, city, first)
	if err != nil {
		return err
	}
	x.header.Set("Content-Type", api.LinesType)
	x.header.Set("Dems-Log-First", strconv.FormatUint(page.First, 10))
	x.header.Set("Dems-Log-Total", strconv.FormatUint(page.Total, 10))
	x.setLength(int64(len(page.Records)))
	x.output = append(x.output, page.Records...)
	return nil
}

// from returns the query parameter "from", or 0 if it is missing.
func (x *exchange) from() (uint64, error) {
	if !x.query.Has("from") {
		return 0, nil
	}
	from, err := strconv.ParseUint(x.query.Get("from"), 10, 64)
	if err != nil {
		return 0, api.Malformed("The from query parameter must be a whole number. It specifies the first record to return.")
	}
	return from, nil
}

// revocations serves the revocations.
func (o *overview) revocations(ctx context.Context, x *exchange) error {
	revocations, err := o.cluster.Revocations(ctx)
	return x.answer(map[string][]cluster.Revocation{"revocations": revocations}, err)
}
