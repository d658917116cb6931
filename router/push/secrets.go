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

	"lockstep/router/tasks"
)

// Secrets has the values of a node's secrets by name.
type Secrets map[string]string

var secretReference = regexp.MustCompile(`\$\{` + tasks.SecretNamePattern + `\}`)

// Valid returns an error for the first invalid secret. The error never contains a value.
func (s Secrets) Valid() error {
	for _, name := range slices.Sorted(maps.Keys(s)) {
		if !tasks.IsSecretName(name) {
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
	encoded, ok := strings.CutPrefix(value, tasks.KeyPrefix)
	if !ok {
		return []byte(value), nil
	}
	key, err := base64.RawStdEncoding.DecodeString(strings.TrimRight(encoded, "="))
	if err != nil || len(key) == 0 {
		return nil, fmt.Errorf("tasks.secrets: the value of %s must have base64 after %s", name, tasks.KeyPrefix)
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
