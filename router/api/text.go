package api

import (
	"fmt"
	"net/url"
	"strings"
	"time"

	"lockstep/engine/outcome"
)

// JoinNames joins names for a sentence.
func JoinNames(names []string, last string) string {
	if len(names) < 2 {
		return strings.Join(names, "")
	}
	n := len(names) - 1
	return strings.Join(names[:n], ", ") + " " + last + " " + names[n]
}

// FormatMillis writes a duration in the largest unit that divides it, up to hours.
func FormatMillis(millis int64) string {
	switch d := time.Duration(millis) * time.Millisecond; {
	case d >= time.Hour && d%time.Hour == 0:
		return fmt.Sprintf("%dh", d/time.Hour)
	case d >= time.Minute && d%time.Minute == 0:
		return fmt.Sprintf("%dm", d/time.Minute)
	case d%time.Second == 0:
		return fmt.Sprintf("%ds", d/time.Second)
	}
	return fmt.Sprintf("%dms", millis)
}

// OptionalTime formats Unix milliseconds as outcomes do. 0 becomes "".
func OptionalTime(millis int64) string {
	if millis == 0 {
		return ""
	}
	return string(outcome.AppendTime(nil, millis))
}

// ParseOrigin reads an origin as browsers write it.
func ParseOrigin(text string) (string, error) {
	if text == "*" {
		return text, nil
	}
	u, err := url.Parse(strings.ToLower(text))
	if err != nil || u.Scheme == "" || u.Host == "" || strings.Contains(u.Host, "*") || u.User != nil || u.Path != "" || u.RawQuery != "" || u.Fragment != "" {
		return "", fmt.Errorf("%q is not an origin: write the scheme, the host and any non-default port, such as https://app.example.org or http://localhost:3000, or * for every page", text)
	}
	return u.Scheme + "://" + TrimDefaultPort(u.Host, u.Scheme), nil
}

// TrimDefaultPort removes the scheme's default port.
func TrimDefaultPort(host, scheme string) string {
	switch scheme {
	case "http":
		return strings.TrimSuffix(host, ":80")
	case "https":
		return strings.TrimSuffix(host, ":443")
	}
	return host
}
