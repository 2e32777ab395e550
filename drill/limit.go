package drill

import (
	"context"
	"fmt"

	"dems"
	"dems/client"
	"dems/drill/history"
)

// monthlyLimits are the limits that a drill with Config.ChangeLimit sets in turn. Nil means no limit.
var monthlyLimits = []*int{new(1), nil, new(2), new(0), new(3)}

// settingsAPI is what a drill asks about the settings, as client.Client implements it.
type settingsAPI interface {
	Settings(ctx context.Context) (*client.SettingsView, error)
	PutSettings(ctx context.Context, settings dems.Settings) (*client.SettingsView, error)
}

// readSettings learns the cluster's settings. The history begins with them, because its responses depend on them.
func (d *drill) readSettings(ctx context.Context) error {
	view, err := d.settingsAPI.Settings(ctx)
	if err != nil {
		return fmt.Errorf("the settings cannot be read: %w", err)
	}

	d.settings = view.Settings
	d.recorder.BeginSettings(view.Settings).Settle(history.Answered, dems.Result{}, nil)
	return nil
}

// changeLimit sets the next monthly limit. Every node must be healthy: a change has no idempotency key, so an attempt
// that hangs could take effect after a later change.
func (d *drill) changeLimit(ctx context.Context) {
	settings := d.settings
	settings.MonthlyLimit = monthlyLimits[(d.Seed+d.limitChanges)%uint64(len(monthlyLimits))]
	d.limitChanges++

	pending, outcome := d.recorder.BeginSettings(settings), history.Answered
	_, err := d.settingsAPI.PutSettings(context.WithoutCancel(ctx), settings)
	if err != nil {
		outcome = history.Unknown
	}
	pending.Settle(outcome, dems.Result{}, err)
}

// restoreLimit puts back the settings that the drill found. The clients have to have ended.
func (d *drill) restoreLimit(ctx context.Context) {
	if d.limitChanges == 0 {
		return
	}

	if _, err := d.settingsAPI.PutSettings(ctx, d.settings); err != nil {
		d.found[notDone].Break("the settings could not be reset to %s: %v", history.JSON(d.settings), err)
	}
}

// possibleLimits returns every monthly limit that is in force at some time of the drill.
func (d *drill) possibleLimits() []*int {
	if d.ChangeLimit {
		return append([]*int{d.settings.MonthlyLimit}, monthlyLimits...)
	}
	return []*int{d.settings.MonthlyLimit}
}
