package bench

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"lockstep/engine"
)

// RunUpgrade starts three nodes of an earlier version (Cluster.Binary) and, under load, restarts
// them one by one with a later version (Upgrade), goes back, and upgrades again. Then it raises the
// format version, and makes the same checks as RunDay.
func RunUpgrade(ctx context.Context, cfg DayConfig) (*Day, error) {
	if cfg.Cluster.Binary == "" {
		return nil, errors.New("name the earlier version's program, which the nodes start with")
	}
	var least uint32 // the format of another version is unknown
	if cfg.Upgrade == "" {
		later, err := FindBinary()
		if err != nil {
			return nil, err
		}
		cfg.Upgrade, least = later, engine.NewestFormat
	}
	raise := func(ctx context.Context, d *day) (string, error) { return raiseFormat(ctx, d, least) }
	cfg.nodes = clusterNodes
	cfg.events = []dayEvent{{"quiet", quietHour}, {"upgrade", upgradeAll}, {"back", backAll}, {"again", upgradeAll}, {"format", raise}}
	return cfg.start(ctx)
}

// backAll restarts the nodes one by one with the earlier version.
func backAll(ctx context.Context, d *day) (string, error) {
	later := d.Upgrade
	defer func() { d.Upgrade = later }()
	d.Upgrade = d.Cluster.Binary
	what, err := upgradeAll(ctx, d)
	if err != nil {
		return "", fmt.Errorf("with the earlier version: %w", err)
	}
	return what, nil
}

// raiseFormat makes the cluster write the latest format that all its nodes support. After that, the
// earlier version can't be used again.
func raiseFormat(ctx context.Context, d *day, least uint32) (string, error) {
	var f struct {
		Version, Newest uint32
		Pending         []string
	}
	c := d.cluster.Client()
	doc, err := c.Format(ctx)
	if err == nil {
		err = json.Unmarshal(doc, &f)
	}
	if err == nil && f.Newest > f.Version {
		if doc, err = c.SetFormat(ctx, f.Newest); err == nil {
			err = json.Unmarshal(doc, &f)
		}
	}
	if err != nil {
		return "", fmt.Errorf("raising the format: %w", err)
	}
	if f.Version != f.Newest || len(f.Pending) > 0 {
		return "", fmt.Errorf("raising the format: the cluster has format %d of %d, and these groups have not followed: %v", f.Version, f.Newest, f.Pending)
	}
	if f.Version < least {
		return "", fmt.Errorf("the cluster ends in format %d instead of %d; if %s is not of bench's version, name it as the later program", f.Version, least, d.Upgrade)
	}
	return fmt.Sprintf("the cluster writes format %d", f.Version), d.well(ctx)
}
