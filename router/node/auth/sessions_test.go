package auth

import (
	"encoding/base64"
	"strings"
	"testing"

	"lockstep/engine"
	"lockstep/engine/access"
	"lockstep/router/api"
	"lockstep/router/callers"
	"lockstep/router/node/catalog"
	"lockstep/router/node/nodetest"
)

// catalogInFormat is the catalog of a cluster in one format.
type catalogInFormat struct {
	fixedCatalog
	format uint32
}

func (c catalogInFormat) ClusterFormat() uint32 { return c.format }

// shownIssuers returns what a session of each token has between its key's id and its token's id.
func shownIssuers(t *testing.T, format uint32, tokens []callers.Token) (shown []string) {
	signer, cat, d := callers.NewSigner(), &catalog.Catalog{}, callers.NewDirectory(true, tokens, nil)
	d.SessionKeys = callers.Keys{signer.ID: signer.Public}
	cat.SetDirectory(d)
	au, err := New(Deps{Self: nodetest.Process(t), Dir: openDir(t), Catalog: catalogInFormat{fixedCatalog{current: cat}, format}})
	if err != nil {
		t.Fatal(err)
	}
	au.informed.Store(true)
	au.key = &signingKey{Signer: signer, made: au.Self.Clock.Now()}
	for _, token := range tokens {
		session, err := au.IssueSession(t.Context(), d.ByID(token.ID), api.SessionSpec{Role: access.Writer})
		if err != nil {
			t.Fatal(err)
		}
		who, err := au.Identify(session.Token)
		if err != nil || who.ID != token.ID {
			t.Fatalf("the session of %s stands for %+v, %v", token.ID, who, err)
		}
		encoded, _, _ := strings.Cut(strings.TrimPrefix(session.Token, "lockstep_session_"), ".")
		payload, _ := base64.RawURLEncoding.DecodeString(encoded)
		key, _, _ := strings.Cut(string(payload), " "+token.ID+"/")
		shown = append(shown, strings.TrimPrefix(key, signer.ID))
	}
	return shown
}

func TestASessionShowsItsIssuersNameOnceAllNodesCanReadThat(t *testing.T) {
	writer := []callers.Grant{{Role: access.Writer, Group: access.All}}
	tokens := []callers.Token{{ID: "1", Name: "ann", Grants: writer}, {ID: "2", Name: "ann", Grants: writer}, {ID: "3", Name: "bob", Grants: writer}}
	if shown := shownIssuers(t, engine.FormatUpkeep, tokens); strings.Join(shown, "") != "" {
		t.Errorf("released nodes would take %q for a part of the key's id", shown)
	}
	if shown := shownIssuers(t, engine.FormatTenants, tokens); shown[0] != shown[1] || shown[0] == shown[2] {
		t.Errorf("the sessions of ann, ann and bob show %q", shown)
	}
}
