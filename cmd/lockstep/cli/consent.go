package cli

import (
	"errors"

	"lockstep/router/api"
)

// ConsentFlag is --drops or --breaks. Without it, a terminal asks, and a script is refused.
type ConsentFlag struct{ Allow, Refuse *bool }

func (f ConsentFlag) Type() string { return "allow|refuse" }

func (f ConsentFlag) String() string {
	switch {
	case f.Allow != nil && *f.Allow:
		return string(api.ConsentAllow)
	case f.Refuse != nil && *f.Refuse:
		return string(api.ConsentRefuse)
	}
	return ""
}

func (f ConsentFlag) Set(text string) error {
	*f.Allow = api.Consent(text) == api.ConsentAllow
	*f.Refuse = api.Consent(text) == api.ConsentRefuse
	if !*f.Allow && !*f.Refuse {
		return errors.New("write allow or refuse")
	}
	return nil
}
