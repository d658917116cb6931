package tasks

import (
	"regexp"
	"strings"
	"unicode/utf8"
)

const (
	// MaxVariables limits the entries of env and of secrets. MaxVariableBytes limits the names and
	// values of env together, like a payload.
	MaxVariables     = 64
	MaxVariableBytes = 32 << 10
	// ownPrefix begins the variables that only the node sets.
	ownPrefix = "LOCKSTEP_"
)

const (
	// SecretNamePattern matches the name of a secret in a node's configuration.
	SecretNamePattern = `[A-Za-z][A-Za-z0-9_.-]{0,62}`
	// KeyPrefix marks a key in base64, as the libraries for Standard Webhooks expect it.
	KeyPrefix = "whsec_"
)

var (
	variableName = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_]{0,127}$`)
	secretName   = regexp.MustCompile(`^` + SecretNamePattern + `$`)
)

// IsSecretName refuses keys too, so that a key in the place of its name is never stored.
func IsSecretName(name string) bool {
	return secretName.MatchString(name) && !strings.HasPrefix(name, KeyPrefix)
}

// validEnv quotes no value, because somebody may have put a secret there.
func (d *Definition) validEnv() *Wrong {
	if w := validVariables("/env", d.Env); w != nil {
		return w
	}
	size := 0
	for _, name := range sortedNames(d.Env) {
		value := d.Env[name]
		if strings.ContainsRune(value, 0) || !utf8.ValidString(value) {
			return wrong("/env/"+name, "a value must be text without a NUL byte")
		}
		size += len(name) + len(value)
	}
	if size > MaxVariableBytes {
		return wrong("/env", "it has %d bytes, and may have %d: keep more in a table or a file", size, MaxVariableBytes)
	}
	return nil
}

func (d *Definition) validSecrets() *Wrong {
	if w := validVariables("/secrets", d.Secrets); w != nil {
		return w
	}
	for _, name := range sortedNames(d.Secrets) {
		if _, both := d.Env[name]; both {
			return wrong("/secrets/"+name, "env sets this variable too: remove one of the two")
		}
		if !IsSecretName(d.Secrets[name]) {
			return wrong("/secrets/"+name, "give the name of a secret in the nodes' tasks.secrets, not its value")
		}
	}
	return nil
}

func validVariables(pointer string, variables map[string]string) *Wrong {
	if len(variables) > MaxVariables {
		return wrong(pointer, "at most %d variables", MaxVariables)
	}
	for _, name := range sortedNames(variables) {
		if !variableName.MatchString(name) {
			shown, _, _ := strings.Cut(name, "=") // a value may follow
			return wrong(pointer, "%.40q: a variable's name has 1 to 128 letters, digits and '_', and no digit first; write {\"NAME\": \"…\"}", shown)
		}
		if strings.HasPrefix(strings.ToUpper(name), ownPrefix) { // Windows ignores the case
			return wrong(pointer+"/"+name, "only the node sets variables that begin with %s: choose another name", ownPrefix)
		}
	}
	return nil
}
