package push

import (
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"unicode"
)

// Secrets has the values of a node's secrets by name.
type Secrets map[string]string

// keyPrefix marks a key in base64, as the libraries for Standard Webhooks expect it.
const keyPrefix = "whsec_"

const namePattern = `[A-Za-z][A-Za-z0-9_.-]{0,62}`

var (
	secretName      = regexp.MustCompile(`^` + namePattern + `$`)
	secretReference = regexp.MustCompile(`\$\{` + namePattern + `\}`)
)

// isSecretName refuses keys too, so that a key in the place of its name is never stored.
func isSecretName(name string) bool {
	return secretName.MatchString(name) && !strings.HasPrefix(name, keyPrefix)
}

// Valid returns an error for the first invalid secret. The error never contains a value.
func (s Secrets) Valid() error {
	for _, name := range slices.Sorted(maps.Keys(s)) {
		if !isSecretName(name) {
			return errors.New("tasks.secrets has an invalid name: write NAME=VALUE, with up to 63 letters, digits, '-', '_' and '.' in the name, and a letter first")
		}
		if s[name] == "" || strings.ContainsFunc(s[name], unicode.IsControl) {
			return fmt.Errorf("tasks.secrets: the value of %s must be one line of text", name)
		}
		if _, err := s.key(name); err != nil {
			return err
		}
	}
	return nil
}

func (s Secrets) value(name string) (string, error) {
	value, ok := s[name]
	if !ok {
		return "", fmt.Errorf("this node's configuration has no secret %q: add it to tasks.secrets and restart the node", name)
	}
	return value, nil
}

// key returns a secret as a key for signatures.
func (s Secrets) key(name string) ([]byte, error) {
	value, err := s.value(name)
	if err != nil {
		return nil, err
	}
	encoded, ok := strings.CutPrefix(value, keyPrefix)
	if !ok {
		return []byte(value), nil
	}
	key, err := base64.RawStdEncoding.DecodeString(strings.TrimRight(encoded, "="))
	if err != nil || len(key) == 0 {
		return nil, fmt.Errorf("tasks.secrets: the value of %s must have base64 after %s", name, keyPrefix)
	}
	return key, nil
}

// expand replaces each ${NAME} with the secret's value.
func (s Secrets) expand(text string) (expanded string, err error) {
	expanded = secretReference.ReplaceAllStringFunc(text, func(reference string) string {
		value, missing := s.value(strings.Trim(reference, "${}"))
		err = cmp.Or(err, missing)
		return value
	})
	return expanded, err
}
