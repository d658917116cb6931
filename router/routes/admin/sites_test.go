package admin

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"lockstep/router/api"
)

// Each route passes on its site and its options.
func TestSitesOverHTTP(t *testing.T) {
	client := startServer(t)
	for _, c := range []exchange{
		{"GET /v1/sites", "", 200, `"active":"east"`},
		{"PUT /v1/sites/west/standby", "", 200, `"standby west true"`},
		{"PUT /v1/sites/west/standby?wait=false", "", 202, `"standby west false"`},
		{"DELETE /v1/sites/west/standby", "", 200, `"end west"`},
		{"POST /v1/sites/west/switch", "", 200, `"switch west true"`},
		{"POST /v1/sites/west/switch?wait=false", "", 202, `"switch west false"`},
		{"GET /v1/sites/west/failover", "", 409, `"code":"quorum_present"`},
		{"POST /v1/sites/west/failover", `{"token": "t", "by": "ann", "resume": true}`, 200, `"failover west t ann true"`},
		{"POST /v1/sites/west/failover", `{}`, 422, `/token: give the token`},
		{"POST /v1/sites/west/failover", `{"token": "t", "force": true}`, 400, `unknown field`},
		{"POST /v1/sites/east/override", "", 200, `"site":"east"`},
	} {
		method, path, _ := strings.Cut(c.request, " ")
		status, header, body := send(t, client, method, path, c.body)
		if status != c.status || !strings.Contains(body, c.answer) {
			t.Errorf("%s %s: %d %s", c.request, c.body, status, body)
		}
		if at := header.Get("Location"); status == 202 && at != sitesPath {
			t.Errorf("%s: the Location is %q", c.request, at)
		}
	}
}

// fakeSites answers a change with its arguments as the pending step.
type fakeSites struct{ Sites }

func echo(args ...any) (api.SiteStatus, error) {
	return api.SiteStatus{Pending: []string{strings.TrimSpace(fmt.Sprintln(args...))}}, nil
}

func (fakeSites) SiteStatus() api.SiteStatus { return api.SiteStatus{Active: "east", Standby: "west"} }

func (fakeSites) SetStandby(_ context.Context, site string, wait bool) (api.SiteStatus, error) {
	return echo("standby", site, wait)
}

func (fakeSites) EndStandby(_ context.Context, site string) (api.SiteStatus, error) {
	return echo("end", site)
}

func (fakeSites) Switch(_ context.Context, site string, wait bool) (api.SiteStatus, error) {
	return echo("switch", site, wait)
}

func (fakeSites) FailoverPlan(context.Context, string) (api.FailoverPlan, error) {
	return api.FailoverPlan{}, &api.Problem{Code: "quorum_present", Detail: "site east still answers"}
}

func (fakeSites) Failover(_ context.Context, site string, order api.FailoverOrder) (api.SiteStatus, error) {
	return echo("failover", site, order.Token, order.By, order.Resume)
}

func (fakeSites) Override(_ context.Context, site string) (api.Overridden, error) {
	return api.Overridden{Site: site}, nil
}
