package router

import (
	"net/url"
	"strings"

	"github.com/valyala/fasthttp"

	"lockstep/router/api"
)

// headerPassedConsent carries the client's parameters drops and breaks in a forwarded change of a schema.
const headerPassedConsent = "Lockstep-Consent"

// harms are the parameters that take an api.Consent.
var harms = [...]string{"drops", "breaks"}

// passConsent words a forwarded change for a node that is not upgraded yet. That one drops data unless the
// request says refuse, and doesn't know allow. A node of this version reads the header instead.
func (rq *Request) passConsent(h *fasthttp.RequestHeader) {
	h.Del(headerPassedConsent) // clients must not set it
	if !rq.has(guardsSchema) {
		return
	}
	var args fasthttp.Args
	rq.HTTP.QueryArgs().CopyTo(&args)
	args.Del(paramTimeout)
	said := url.Values{}
	for _, harm := range harms {
		said.Set(harm, rq.Text(harm))
		if api.Consent(rq.Text(harm)) == api.ConsentAllow {
			args.Del(harm)
		}
	}
	mayDrop := !rq.Flag("dry_run", false) && !args.Has("language")
	if mayDrop && api.Consent(rq.Text("drops")) == api.ConsentUnsaid {
		args.Set("drops", string(api.ConsentRefuse))
	}
	h.Set(headerPassedConsent, said.Encode())
	path, _, _ := strings.Cut(string(h.RequestURI()), "?")
	h.SetRequestURI(strings.TrimSuffix(path+"?"+args.String(), "?"))
}

// consent returns what the client has said about a kind of harm.
func (rq *Request) consent(harm string) api.Consent {
	passed := rq.HTTP.Request.Header.Peek(headerPassedConsent)
	said, err := url.ParseQuery(string(passed))
	if rq.Forwarded && passed != nil && err == nil {
		return api.Consent(said.Get(harm))
	}
	return api.Consent(rq.Text(harm))
}
