package callers

import (
	"testing"

	"lockstep/engine/access"
)

func TestRedactRemovesEveryKindOfToken(t *testing.T) {
	secret, id, _ := NewSecret()
	recovery, _, _ := NewRecoverySecret()
	token := &Token{ID: id, Name: "app"}
	session := NewSigner().Sign(token.InSession(access.Session{Role: access.Reader, ExpiresMillis: 1}))
	holder := NewSigner().Sign(Task{Name: "web", Group: "g", Role: access.Reader}.Holder(1))
	for text, want := range map[string]string{
		`value "Bearer ` + secret + `\r"`:        `value "Bearer [token]\r"`,
		secret[:len(secret)-9] + "…":             "[token]…",
		recovery:                                 "[token]_recovery",
		"?access_token=" + session + "&a=1":      "?access_token=[token]&a=1",
		holder + " " + secret:                    "[token] [token]",
		"lockstep_task_failures_total for " + id: "lockstep_task_failures_total for " + id,
	} {
		if got := Redact(text); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
