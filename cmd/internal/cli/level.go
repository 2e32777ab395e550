package cli

import (
	"github.com/go-json-experiment/json"

	"dems/client"
)

// LevelOf returns the feature level that a registry shows, or 0 below level 3. The front end can be a moment behind a
// raise.
func LevelOf(registry *client.RegistryView) uint8 {
	var shown struct {
		Level uint8 `json:"level"`
	}
	if json.Unmarshal(registry.Body, &shown) != nil {
		return 0
	}
	return shown.Level
}
