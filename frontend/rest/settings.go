package rest

import (
	"context"
	"net/http"
	"strconv"

	"github.com/go-json-experiment/json"

	"dems"
	"dems/cluster"
	"dems/frontend/rest/internal/api"
)

const (
	typesPath    = "/v1/types"
	settingsPath = "/v1/settings"
)

// catalogueRoutes serves the types and the settings. Adding a type is an operation.
type catalogueRoutes struct {
	catalogue     *knownCatalogue
	authenticator *authenticator
	admin         *administration
}

func (c *catalogueRoutes) routes() []route {
	return []route{
		{method: http.MethodGet, path: typesPath, may: known, public: true, serve: c.types},
		{method: http.MethodGet, path: settingsPath, may: known, serve: c.settings},
		{method: http.MethodPut, path: settingsPath, may: operators, audited: true, body: bodyOf[settingsBody],
			serve: c.putSettings},
	}
}

// types serves the types with their labels.
func (c *catalogueRoutes) types(ctx context.Context, x *exchange) error {
	if err := c.authenticator.checkUser(x); err != nil {
		return err
	}

	state, err := c.catalogue.fresh(ctx)
	if err != nil {
		return err
	}
	body, err := json.Marshal(map[string][]dems.NamedType{"types": state.Types})
	if err != nil {
		return err
	}

	x.showTagged(body, []string{api.ContentTag(body, nil)})
	return nil
}

// settings serves the settings.
func (c *catalogueRoutes) settings(ctx context.Context, x *exchange) error {
	if err := c.authenticator.checkUser(x); err != nil {
		return err
	}

	state, err := c.catalogue.fresh(ctx)
	return x.answer(state.Settings, err)
}

// putSettings changes the settings, and answers with the new ones.
func (c *catalogueRoutes) putSettings(ctx context.Context, x *exchange) error {
	settings, err := x.body.(*settingsBody).settings()
	if err != nil {
		return err
	}

	x.asked = []any{"monthlyLimit", "none"}
	if settings.MonthlyLimit != nil {
		x.asked = []any{"monthlyLimit", *settings.MonthlyLimit}
	}

	_, err = c.admin.change(ctx, x, cluster.Change{Kind: cluster.PutSettings, Settings: settings})
	return x.answer(settings, err)
}

// settingsBody is the body of PUT /v1/settings.
type settingsBody struct {
	MonthlyLimit detail[number] `json:"monthlyLimit"`
}

// settings returns what the body asks for. A limit that is left out is refused, so that no mistake lifts it.
func (b *settingsBody) settings() (dems.Settings, error) {
	text, given := b.MonthlyLimit.content()
	if given && text == "" {
		return dems.Settings{}, nil
	}

	limit, err := strconv.ParseUint(text, 10, 31)
	if err != nil {
		return dems.Settings{}, api.Malformed(
			"The body needs monthlyLimit: a whole number from 0 to %d, or null for no limit.", dems.MaxMonthlyLimit)
	}

	settings := dems.Settings{MonthlyLimit: new(int(limit))}
	return settings, settings.Validate()
}
