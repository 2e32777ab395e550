package node

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"dems"
	"dems/cluster"
	"dems/transport"
)

func TestValidate(t *testing.T) {
	good := func() Config {
		config := DefaultConfig()
		config.ID, config.DataDir, config.Cities = "n1", "data", dems.DefaultCities()
		config.Peers = map[cluster.NodeID]string{"n1": "a:1", "n2": "b:1"}
		config.Endpoint = &transport.Endpoint{}
		return config
	}
	if config := good(); config.Validate() != nil || len(config.flags().Founders()) != 2 || fmt.Sprint(config.flags().Others()) != "[n2]" {
		t.Fatal(config.Validate())
	}
	// Each key is a part of the error that its change must cause.
	for want, change := range map[string]func(*Config){
		"an ID and":                     func(c *Config) { c.Peers["N1"] = "a:1" }, // IDs must be lowercase
		"do not include":                func(c *Config) { c.ID = "n9" },
		"HOST:PORT":                     func(c *Config) { c.Peers["n2"] = "" },
		"data directory":                func(c *Config) { c.DataDir = "" },
		"cities":                        func(c *Config) { c.Cities = nil },
		"endpoint":                      func(c *Config) { c.Endpoint = nil },
		"at most 255 bytes":             func(c *Config) { c.Version = strings.Repeat("v", 256) },
		"lease":                         func(c *Config) { c.LeaderLease = time.Hour },
		"timeout and interval":          func(c *Config) { c.AuditInterval = 0 },
		"every limit must be positive":  func(c *Config) { c.MaxProposals = 0 },
		"every limit must be positive ": func(c *Config) { c.SnapshotThreshold = 0 }, // the space keeps the key unique
	} {
		config := good()
		change(&config)
		err := config.Validate()
		if err == nil || !strings.Contains(err.Error(), strings.TrimSpace(want)) {
			t.Errorf("%s: %v", want, err)
		}
		if _, opened := Open(t.Context(), config); opened == nil {
			t.Errorf("%s: opened", want)
		}
	}
}
