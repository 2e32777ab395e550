package rest

import (
	"cmp"
	"context"
	"encoding/json/v2"
	"net/http"
	"strconv"

	"dems"
	"dems/cluster"
	"dems/frontend/rest/internal/api"
)

const (
	typesPath    = "/v1/types"
	settingsPath = "/v1/settings"
)

// catalogueRoutes serves the list of event types, and the settings. Adding a type is an operation, so its route isn't
// here.
type catalogueRoutes struct {
	cluster       standingSource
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
	state, err := c.read(ctx, x)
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
	state, err := c.read(ctx, x)
	return x.answer(state.Settings, err)
}

// read returns the current catalogue for the request x. The nodes also provide it below the floor, where it is
// incomplete.
func (c *catalogueRoutes) read(ctx context.Context, x *exchange) (catalogueState, error) {
	if err := c.authenticator.checkUser(x); err != nil {
		return catalogueState{}, err
	}

	state, err := c.catalogue.fresh(ctx)
	return state, cmp.Or(err, c.cluster.Standing().Outdated)
}

// putSettings changes the settings that appear in the body, and responds with all settings.
func (c *catalogueRoutes) putSettings(ctx context.Context, x *exchange) error {
	change, err := x.body.(*settingsBody).change()
	if err != nil {
		return err
	}

	switch limit := change.Settings.MonthlyLimit; {
	case limit != nil:
		x.auditFields = []any{"monthlyLimit", *limit}
	case !change.KeepsLimit:
		x.auditFields = []any{"monthlyLimit", "none"}
	}
	if change.Settings.CloseWhenOver != nil {
		x.auditFields = append(x.auditFields, "closeWhenOver", *change.Settings.CloseWhenOver)
	}
	if change.Settings.CloseCustomWhenOver != nil {
		x.auditFields = append(x.auditFields, "closeCustomWhenOver", *change.Settings.CloseCustomWhenOver)
	}
	if change.Settings.CloseAtEnd != nil {
		x.auditFields = append(x.auditFields, "closeAtEnd", *change.Settings.CloseAtEnd)
	}
	if change.Settings.OfflineDoors != nil {
		x.auditFields = append(x.auditFields, "offlineDoors", *change.Settings.OfflineDoors)
	}

	if _, err := c.admin.change(ctx, x, change); err != nil {
		return err
	}
	state, err := c.catalogue.fresh(ctx)
	return x.answer(state.Settings, err)
}

// settingsBody is the body of PUT /v1/settings.
type settingsBody struct {
	MonthlyLimit        detail[number] `json:"monthlyLimit"`
	CloseWhenOver       *bool          `json:"closeWhenOver"`
	CloseCustomWhenOver *bool          `json:"closeCustomWhenOver"`
	CloseAtEnd          *bool          `json:"closeAtEnd"`
	OfflineDoors        *bool          `json:"offlineDoors"`
}

// change converts the body into a change. It returns an error if the body contains no setting.
func (b *settingsBody) change() (cluster.Change, error) {
	text, given := b.MonthlyLimit.content()
	change := cluster.Change{
		Kind: cluster.PutSettings, KeepsLimit: !given,
		Settings: dems.Settings{
			CloseWhenOver: b.CloseWhenOver, CloseCustomWhenOver: b.CloseCustomWhenOver, CloseAtEnd: b.CloseAtEnd,
			OfflineDoors: b.OfflineDoors,
		},
	}
	// There is no number to parse if monthlyLimit is null, or if the body has only other settings. An empty body
	// continues below, and fails there.
	if text == "" && (given || change.Settings != dems.Settings{}) {
		return change, nil
	}

	limit, err := strconv.ParseUint(text, 10, 31)
	if err != nil {
		return change, api.Malformed("The body must contain at least one of monthlyLimit (a whole number from 0 to %d, or null "+
			"for no limit), closeWhenOver, closeCustomWhenOver, closeAtEnd and offlineDoors (true or false).", dems.MaxMonthlyLimit)
	}

	change.Settings.MonthlyLimit = new(int(limit))
	return change, change.Settings.Validate()
}
