package configuration

import (
	"context"
	"fmt"
	"maps"
	"strings"

	"lockstep/cmd/lockstep/internal/series"
	"lockstep/router/callers"
	"lockstep/router/client"
)

// labels adds the change of an existing group's labels to that of its settings.
func (p *Plan) labels(ctx context.Context, c *Change, is groupSpec) error {
	was := decoded[groupSpec](c.was.doc)
	if maps.Equal(was.Labels, is.Labels) {
		return nil
	}
	for _, name := range []string{callers.ReservedLabel, series.NameLabel, series.CountLabel} {
		if was.Labels[name] != is.Labels[name] {
			return c.is.wrong("/labels", "the label %s never changes: write what the group has", name)
		}
	}
	change := map[string]*string{}
	for name := range was.Labels {
		change[name] = nil
	}
	for name, value := range is.Labels {
		change[name] = &value
	}
	checked, err := p.cluster.cl.ChangeGroupLabels(ctx, c.Name, change, client.LabelOptions{DryRun: true})
	if err != nil {
		return c.is.refusal(err)
	}
	sendSettings := c.send
	c.send = func(ctx context.Context) ([]string, error) {
		warnings, err := sendSettings(ctx)
		if err == nil {
			_, err = p.cluster.cl.ChangeGroupLabels(ctx, c.Name, change, client.LabelOptions{AllowLifts: p.o.AllowLifts})
		}
		return warnings, err
	}
	return p.checkLifts(c, checked.Lifts)
}

// checkLifts refuses a change that ends a require without the consent. With it, the plan shows what ends.
func (p *Plan) checkLifts(c *Change, lifts []string) error {
	if lifts != nil && !p.o.AllowLifts {
		return fmt.Errorf("%s: the change ends a require: %s; to accept that, add --lifts=allow", c.File, strings.Join(lifts, "; "))
	}
	c.warn(lifts...)
	return nil
}
