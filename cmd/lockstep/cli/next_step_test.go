package cli

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"lockstep/router/api"
	"lockstep/router/client"
)

// The command has no flags and the problem no details, so only a step that always fits is found.
func TestEveryProblemHasANextStep(t *testing.T) {
	const longest = 120
	codes := append(api.Codes(), "aborted")
	for _, code := range codes {
		if nextSteps[code] == nil || problemStep(&cobra.Command{Use: "lockstep"}, &client.Problem{Code: code}) == "" {
			t.Errorf("%s needs a step in nextSteps that fits every command", code)
		}
	}
	for code, steps := range nextSteps {
		if !slices.Contains(codes, code) || slices.ContainsFunc(steps, func(s string) bool { return len(s) > longest || strings.Contains(s, "\n") }) {
			t.Errorf("%s is no code, or has a step that is not one short line", code)
		}
	}
}

func TestTheNextStepFitsTheError(t *testing.T) {
	silent := func(server string, last error) error {
		return &client.Unavailable{Servers: []string{server}, Last: last}
	}
	for _, c := range []struct {
		args string
		err  error
		want string // the second line; empty if there is none
	}{
		{"get g", &client.Problem{Code: "unknown_topic", Group: "shop"}, "To list the topics: lockstep topic list shop"},
		{"get g", &client.Problem{Code: "not_found", Group: "shop"}, "To see what there is: lockstep list shop"},
		{"get g", &client.Problem{Code: "outcome_unknown", ID: "a7"}, "again and add --id a7"},
		{"get g", &client.Problem{Code: "no_primary", Outcome: client.Unknown, ID: "a7"}, "again and add --id a7"},
		{"get g", &client.Problem{Code: "overloaded", Outcome: client.Unknown}, "It may have taken effect"},
		{"get g --stream", &client.Problem{Code: "no_primary", Retryable: true, ID: "a7"}, "It may have taken effect"},
		{"get g --stream", &client.Problem{Code: "outcome_unknown", ID: "a7"}, "It may have taken effect"},
		{"get g", &client.Problem{Code: "forbidden", Step: "call", Group: "shop"}, "lockstep schema show shop"},
		{"get g", &client.Problem{Code: "forbidden", Step: "caller", Group: "shop"}, "Use another token"},
		{"get g", &client.Problem{Code: "from_a_newer_node"}, seeStatus},
		{"get g", &client.Problem{Code: "node_in_use", Detail: "run lockstep node drain n1"}, ""},
		{"get g -o json", &client.Problem{Code: "no_quorum"}, ""},
		{"get g", Exit(ExitRefused, nil), ""},
		{"get g", silent("http://"+defaultServer, errors.New("refused")), "lockstep dev"},
		{"get g", silent("http://db:7400", errors.New("refused")), "--server ADDR"},
		{"get g", silent("https://db", http.ErrSchemeMismatch), "leave out --cacert"},
		{"get g", silent("https://db", &tls.CertificateVerificationError{Err: x509.UnknownAuthorityError{}}), "add --cacert FILE"},
		{"get g", silent("https://db", x509.HostnameError{Certificate: &x509.Certificate{}, Host: "db"}), "lockstep cert show FILE"},
		{"get", nil, "Write 'lockstep get GROUP', or run 'lockstep get --help' for usage."},
		{"get g --wdie", nil, "Did you mean --wide? Run 'lockstep get --help' for usage."},
	} {
		var errs strings.Builder
		a, root := New(nil, nil, &errs), &cobra.Command{Use: "lockstep"}
		get := &cobra.Command{Use: "get GROUP", Args: cobra.ExactArgs(1), RunE: a.Runs(func(*cobra.Command, []string) error { return c.err })}
		get.Flags().String("id", "", "")
		get.Flags().Bool("stream", false, "")
		new(Format).AddFlag(get)
		root.AddCommand(get, &cobra.Command{Use: "list GROUP [PREFIX]"})
		a.Execute(root, strings.Fields(c.args))
		_, next, _ := strings.Cut(errs.String(), "\n")
		if !strings.Contains(next, c.want) || strings.Count(next, "\n") != min(1, len(c.want)) {
			t.Errorf("%s, %v: got %q, want %q", c.args, c.err, &errs, c.want)
		}
	}
}

func TestOnlyACloseNameIsSuggested(t *testing.T) {
	for misspelt, want := range map[string]string{"bnak": "bank", "BANK": "bank", "acount": "accounts", "bank": "", "shop": "", "x": "", "": "", "n3": "", "n11": "n1"} {
		if got := Closest(misspelt, []string{"accounts", "bank", "bank", "g", "n1", "n2"}); got != want {
			t.Errorf("%q: got %q, want %q", misspelt, got, want)
		}
	}
}
