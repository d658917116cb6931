package router

import (
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/valyala/fasthttp"

	"lockstep/router/callers"
)

// Browsers send no Origin for an image, and a page may withhold the Referer too.
func TestListedPagesEmbedFiles(t *testing.T) {
	const page, logo = "https://app.example.org", "/v1/groups/bank/files/logo.png"
	for _, one := range []struct {
		what, listed, referer, path string
		on, passes                  bool
	}{
		{"a listed page", page, page + "/shop?a", logo, false, true},
		{"any page", "*", "", logo, false, true},
		{"a session without a Referer", page, "", logo + "?access_token=x", true, true},
		{"no listed page", "", "", logo + "?access_token=x", true, false},
		{"another page", page, page + ".example.com/", logo + "?access_token=x", true, false},
		{"a certificate alone", page, "", logo, true, false},
		{"a token that nobody checks", page, "", logo + "?access_token=x", false, false},
		{"no file", page, page + "/", "/v1/groups/bank/changes?access_token=x", true, false},
	} {
		_, ln := startServer(t, &fakeCluster{groups: map[string]*fakeGroup{"bank": newBank(t)}}, func(c *Config) {
			c.Origins, c.Callers = strings.Fields(one.listed), fakeCallers{directory: callers.NewDirectory(one.on, nil, nil)}
		})
		status, _, body := send(t, clientOf(t, ln), "GET", one.path, "", "Sec-Fetch-Site", "cross-site", "Sec-Fetch-Mode", "no-cors", "Referer", one.referer)
		if refused := strings.Contains(body, "cors_origins"); refused == one.passes || one.passes && one.on && status != http.StatusUnauthorized {
			t.Errorf("%s: %d %s", one.what, status, body)
		}
	}
}

// certified is the connection of a browser that has shown a client certificate.
type certified struct{ net.Conn }

func (certified) Handshake() error { return nil }

func (certified) ConnectionState() tls.ConnectionState {
	chain := []*x509.Certificate{{Subject: pkix.Name{CommonName: "ann"}}}
	return tls.ConnectionState{PeerCertificates: chain, VerifiedChains: [][]*x509.Certificate{chain}}
}

func TestOnlyNamedPagesEmbedWithACertificate(t *testing.T) {
	const page = "https://app.example.org"
	s := &Server{origins: origins{all: true, listed: map[string]bool{"*": true, page: true}}}
	for referer, want := range map[string]bool{page + "/": true, "https://example.com/": false, "": false} {
		rq := &Request{method: &Method{Traits: embeddable}, HTTP: new(fasthttp.RequestCtx)}
		rq.HTTP.Init2(certified{}, nil, false)
		rq.HTTP.Request.Header.SetReferer(referer)
		if got := s.mayEmbed(rq); got != want {
			t.Errorf("the page %q may embed: %v", referer, got)
		}
	}
}
