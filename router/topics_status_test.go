package router

import "testing"

func TestCredentialsInAWebhookURLAreHidden(t *testing.T) {
	for address, want := range map[string]string{
		"https://example.com/services/private":  "https://example.com/(hidden)",
		"http://example.com:8080?token=private": "http://example.com:8080/(hidden)",
		"https://example.com/%private":          "(hidden)",
	} {
		if got := hidePath(address); got != want {
			t.Errorf("%s: got %s, want %s", address, got, want)
		}
	}
}
