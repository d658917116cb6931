package command

import (
	"errors"

	"github.com/spf13/cobra"

	"lockstep/router/api"
)

// LiftsFlag adds --lifts, the consent to end a require of a policy.
func LiftsFlag(c *cobra.Command, allow *bool) {
	c.Flags().Var((*liftsValue)(allow), "lifts", "what to do if the change lets a group's data go to nodes that a policy now excludes")
}

type liftsValue bool

func (v *liftsValue) Type() string { return "allow|refuse" }

func (v *liftsValue) String() string {
	if *v {
		return string(api.ConsentAllow)
	}
	return string(api.ConsentRefuse)
}

func (v *liftsValue) Set(text string) error {
	*v = api.Consent(text) == api.ConsentAllow
	if text != v.String() {
		return errors.New("write allow or refuse")
	}
	return nil
}
