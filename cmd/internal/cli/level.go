package cli

import (
	"github.com/go-json-experiment/json"

	"dems/client"
)

// LevelOf returns the feature level in registry, or 0 below level 3. Just after an upgrade, a front end can still
// report the previous level.
func LevelOf(registry *client.RegistryView) uint8 {
	var shown struct {
		Level uint8 `json:"level"`
	}
	if json.Unmarshal(registry.Body, &shown) != nil {
		return 0
	}
	return shown.Level
}
