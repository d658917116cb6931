package client

import (
	"encoding/base64"
	"strings"
)

// maySucceed reports whether a running call may change from one Authorization header to another. A session shows
// whom it stands for. Other tokens don't, so a new one only counts as the replacement of one that was refused.
func maySucceed(held, offered string, refused bool) bool {
	if held == offered {
		return true
	}
	if isAnonymous(held) || isAnonymous(offered) {
		return false
	}
	old, wasSession := subjectOf(held)
	next, isSession := subjectOf(offered)
	switch {
	case !wasSession && !isSession:
		return refused
	case wasSession != isSession, old.role != next.role, old.user != next.user:
		return false
	case old.issuer == next.issuer:
		return true
	}
	// The application may have replaced its own token. A token with another name may be another tenant's.
	sameName := old.issuerName != "" && old.issuerName == next.issuerName
	return sameName && refused
}

func isAnonymous(header string) bool { return header == "" || strings.EqualFold(header, "Bearer") }

// sessionSubject is whom a session claims to stand for. Only nodes check its signature.
type sessionSubject struct {
	issuer, role string
	issuerName   string // a digest; empty before format 9
	user         string // the name and the claims, still encoded
}

// subjectOf reads a session's payload, which is "KEY:ISSUER-NAME ISSUER/ROLE/EXPIRY/USER".
func subjectOf(header string) (s sessionSubject, isSession bool) {
	_, token, _ := strings.Cut(header, " ")
	signed, isSession := strings.CutPrefix(strings.TrimSpace(token), "lockstep_session_")
	if !isSession {
		return s, false
	}
	encoded, _, _ := strings.Cut(signed, ".")
	payload, _ := base64.RawURLEncoding.DecodeString(encoded) // the nodes refuse a damaged token
	head, id, _ := strings.Cut(string(payload), " ")
	_, issuerName, _ := strings.Cut(head, ":")
	var fields [4]string
	copy(fields[:], strings.Split(id, "/"))
	user, _ := base64.RawURLEncoding.DecodeString(fields[3])
	return sessionSubject{issuer: fields[0], role: fields[1], issuerName: issuerName, user: string(withoutLimits(user))}, true
}

// withoutLimits removes the three varints that end a user. They don't change who it is.
func withoutLimits(user []byte) []byte {
	end := len(user)
	for range 3 {
		end = max(end-1, 0)
		for end > 0 && user[end-1] >= 0x80 {
			end--
		}
	}
	return user[:end]
}
