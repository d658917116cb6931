package callers

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"lockstep/engine/access"
)

func TestSessionTokens(t *testing.T) {
	signer, now := NewSigner(), time.UnixMilli(1000)
	directory := func(grants ...Grant) *Directory {
		d := NewDirectory(true, []Token{{ID: "1", Name: "app", Grants: grants}}, nil)
		d.SessionKeys = Keys{signer.ID: signer.Public}
		return d
	}
	d := directory(Grant{access.Writer, "bank"}, Grant{access.Operator, access.All})
	reader := d.ByID("1").InSession(access.Session{Role: access.Reader, ExpiresMillis: 2000})
	secret := signer.Sign(reader)

	got, err := d.Identify(secret, now)
	if err != nil || !slices.Equal(got.Grants, []Grant{{access.Reader, "bank"}}) || got.ID != "1" {
		t.Fatalf("identified %+v, %v", got, err)
	}
	if forwarded := d.Find(got.Who()); forwarded == nil || forwarded.May(Work, "bank") || !forwarded.May(View, "bank") {
		t.Errorf("another node sees %+v", forwarded)
	}
	if got, err := directory(Grant{access.Operator, access.All}).Identify(secret, now); err != nil || len(got.Grants) > 0 {
		t.Errorf("after its caller lost the role: %+v, %v", got, err)
	}

	_, signature, _ := strings.Cut(secret, ".")
	payload, _, _ := strings.Cut(signer.Sign(d.ByID("1").InSession(access.Session{ExpiresMillis: 2000})), ".")
	revoked := NewDirectory(true, nil, nil)
	revoked.SessionKeys = d.SessionKeys
	for name, c := range map[string]struct {
		d      *Directory
		secret string
		now    time.Time
		want   error
	}{
		"expired":         {d, secret, time.UnixMilli(2000), ErrSessionExpired},
		"revoked":         {revoked, secret, now, ErrUnknown},
		"changed":         {d, payload + "." + signature, now, ErrUnknown},
		"truncated":       {d, secret[:len(secret)-2], now, ErrUnknown},
		"empty":           {d, sessionPrefix, now, ErrUnknown},
		"another cluster": {d, NewSigner().Sign(reader), now, ErrSessionKey},
	} {
		if got, err := c.d.Identify(c.secret, c.now); got != nil || !errors.Is(err, c.want) {
			t.Errorf("%s: got %+v, %v, want %v", name, got, err, c.want)
		}
	}
}

func TestOnlyOperatorsIssueSessionsForMetrics(t *testing.T) {
	for held, want := range map[string]bool{access.Writer: false, access.Reader: false, access.Operator: true, access.Admin: true, Metrics: true} {
		token := &Token{Grants: []Grant{{held, access.All}}}
		if got := token.InSession(access.Session{Role: Metrics, ExpiresMillis: 1}).May(Measure, ""); got != want {
			t.Errorf("a session of %s may read the metrics: %v", held, got)
		}
	}
}
