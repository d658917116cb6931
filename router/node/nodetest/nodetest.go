package nodetest

import (
	"testing"

	"lockstep/engine"
	"lockstep/router/node/config"
	"lockstep/router/node/process"
)

// Process returns the process of node n1 with id 1. It ends with the test.
func Process(t testing.TB, changes ...func(*config.Config)) *process.Process {
	t.Helper()
	cfg := config.Defaults()
	cfg.Name, cfg.Data = "n1", t.TempDir()
	cfg.Overrides.NewestFormat = engine.NewestFormat
	for _, change := range changes {
		change(&cfg)
	}
	p, err := process.New(cfg, 1)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		p.Cancel()
		p.Wait()
	})
	return p
}
