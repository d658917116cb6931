package configuration

import (
	"bytes"
	"encoding/json/jsontext"
	"fmt"
	"net/url"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"lockstep/router/api"
)

// Real secrets are in the nodes' configuration, and objects have only their names. But people also
// write credentials into headers, URLs, variables, arguments and payloads. Those must not reach git or
// the log of a CI job.

// hidden ends a text that stands for the cluster's value. Nodes use the same word.
const hidden = "(hidden)"

var freeText = regexp.MustCompile(`^/(env/|payload(/|$)|webhook$|push/url$|health/http$|(run|verify|health/run)/[1-9])`)

// looksSecret judges a text at a pointer. name is its key, or the flag before it.
func looksSecret(at, name, text string) bool {
	if strings.HasPrefix(at, "/push/headers/") {
		return api.HeaderLooksSecret(text)
	}
	return freeText.MatchString(at) && api.LooksSecret(name, text)
}

// publicPart matches the server of a URL, the name of one of the nodes' secrets, and the scheme of an Authorization header.
var publicPart = regexp.MustCompile(`https?://[^/\s]*/?|\$\{[^}]*\}|^(Bearer|Basic) `)

// isDoubtful reports whether a text has room for a credential. Nothing tells a plain password from a setting,
// so an export doesn't hide it, but asks.
func isDoubtful(text string) bool {
	return strings.TrimSpace(publicPart.ReplaceAllString(text, "")) != ""
}

// unreviewed returns the pointers of the doubtful texts that an export would write as they are, and that the file lacks so far.
func (o *object) unreviewed(file *object) (places []string) {
	written := file.texts()
	o.rewrite(func(at, text string, secret bool) string {
		isFree := freeText.MatchString(at) || strings.HasPrefix(at, "/push/headers/")
		isNew := written[at] != text
		if isFree && isNew && !secret && isDoubtful(text) {
			places = append(places, at)
		}
		return text
	})
	return places
}

// mask keeps the host of a URL, so that the result is still a URL.
func mask(text string) string {
	if u, err := url.Parse(text); err == nil && (u.Scheme == "http" || u.Scheme == "https") && u.User == nil {
		return u.Scheme + "://" + u.Host + "/" + hidden
	}
	return hidden
}

// rewrite replaces each text of a consumer or task with the result of f. Other kinds have no credentials.
func (o *object) rewrite(f func(at, text string, secret bool) string) []byte {
	if o.Kind != kindConsumer && o.key().Kind != kindTask {
		return o.doc
	}
	var out bytes.Buffer
	dec, enc, last := jsontext.NewDecoder(bytes.NewReader(o.doc)), jsontext.NewEncoder(&out), ""
	for {
		token, err := dec.ReadToken()
		if err != nil {
			return out.Bytes() // the end, because the document is valid
		}
		if within, n := dec.StackIndex(dec.StackDepth()); token.Kind() == '"' && (within == '[' || n%2 == 0) {
			at, text := dec.StackPointer(), token.String()
			name := at.LastToken()
			if within == '[' && strings.HasPrefix(last, "-") && !strings.Contains(last, "=") {
				name = last
			}
			token, last = jsontext.String(f(string(at), text, looksSecret(string(at), name, text))), text
		}
		_ = enc.WriteToken(token) // a buffer takes every valid token
	}
}

// masked returns the normal form without credentials, and those by their pointers.
func (o *object) masked() (doc []byte, secrets map[string]string) {
	secrets = map[string]string{}
	return o.rewrite(func(at, text string, secret bool) string {
		if !secret {
			return text
		}
		secrets[at] = text
		return mask(text)
	}), secrets
}

// unmask gives a file's hidden texts the values of was, which may be nil. It returns the pointers of
// those that was lacks.
func (o *object) unmask(was *object) (_ *object, missing []string) {
	var before []byte
	var secrets map[string]string
	if to := o.receiver(); was != nil && (to == hidden || to == was.receiver()) {
		before, secrets = was.masked()
	}
	whole := *o
	after, _ := o.masked()
	whole.doc = o.rewrite(func(at, text string, _ bool) string {
		if value, ok := secrets[at]; ok && mask(value) == text && reflect.DeepEqual(surroundings(before, at), surroundings(after, at)) {
			return value
		} else if isHidden(text) {
			missing = append(missing, at)
		}
		return text
	})
	return &whole, missing
}

// receiver returns the server that gets a consumer's headers or a task's payload. Whoever edits a file
// must not be able to send a credential elsewhere without knowing it.
func (o *object) receiver() (server string) {
	o.rewrite(func(at, text string, _ bool) string {
		if at == "/webhook" || at == "/push/url" {
			server = text
		}
		return text
	})
	if u, err := url.Parse(server); err == nil && u.Host != "" {
		return u.Scheme + "://" + u.Host
	}
	return server
}

// surroundings returns what identifies a text within a list of a masked document, or nil if it is in none.
// Its index doesn't, because an edit may have moved another credential there.
func surroundings(doc []byte, at string) any {
	v := decoded[any](doc)
	for token := range jsontext.Pointer(at).Tokens() {
		if fields, ok := v.(map[string]any); ok {
			v = fields[token]
			continue
		}
		list, _ := v.([]any)
		i, _ := strconv.Atoi(token)
		if strings.HasPrefix(at, "/payload/") || i < 1 || i >= len(list) {
			return list
		}
		return []any{list[i-1], strings.Count(fmt.Sprint(list), hidden)} // other arguments may change
	}
	return nil
}

// texts returns those of a consumer or task by their pointers.
func (o *object) texts() map[string]string {
	all := map[string]string{}
	o.rewrite(func(at, text string, _ bool) string {
		all[at] = text
		return text
	})
	return all
}

func isHidden(text string) bool { return text == hidden || strings.HasSuffix(text, "/"+hidden) }

// assume gives the texts that a node has hidden the values of a file, unless their fingerprints differ.
// It returns the pointers at which the file states a value that has no fingerprint. No node helps
// with those: whoever can test guesses against a hash or a node can find a short password.
func (o *object) assume(file *object) (_ *object, unchecked []string) {
	written, assumed := file.texts(), *o
	assumed.doc = o.rewrite(func(at, text string, _ bool) string {
		value, there := written[at]
		otherHost := at == "/push/url" && o.receiver() != file.receiver() && value != hidden
		if !there || !isHidden(text) || otherHost {
			return text
		}
		hasFingerprint := text != mask(text)
		if hasFingerprint && !strings.HasSuffix(text, api.Fingerprint(value)) {
			return text
		}
		if !hasFingerprint && !isHidden(value) {
			unchecked = append(unchecked, at)
		}
		return value
	})
	slices.Sort(unchecked)
	return &assumed, unchecked
}

// shownPair returns the texts for a difference. It marks the credentials that change. A place or a value
// that is secret on one side is hidden on both, because an edit may have removed what gave it away.
func shownPair(was, is *object) (before, after []byte) {
	if was == nil {
		doc, _ := is.masked()
		return nil, is.readable(withStart(doc, is.start()))
	}
	places, values := map[string]bool{}, map[string]bool{}
	for _, o := range []*object{was, is} {
		o.rewrite(func(at, text string, secret bool) string {
			if secret || isHidden(text) {
				places[at], values[text] = true, true
			}
			return text
		})
	}
	former := was.texts()
	show := func(at, text string, _ bool) string {
		if !places[at] && !values[text] {
			return text
		}
		if old, had := former[at]; had && old != text {
			return mask(text) + " with a new value"
		}
		return mask(text)
	}
	return was.readable(was.rewrite(show)), is.readable(is.rewrite(show))
}
