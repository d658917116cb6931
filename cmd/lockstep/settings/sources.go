package settings

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/router/node"
)

// Load merges the file, the environment and the flags, and validates the result.
func Load(file string, flags map[string]string, lookup func(string) (string, bool)) (Config, error) {
	if file == "" {
		file, _ = lookup("LOCKSTEP_CONFIG")
	}
	var sources []source
	if file != "" {
		s, err := fromFile(file)
		if err != nil {
			return Config{}, err
		}
		sources = append(sources, s)
	}
	sources = append(sources, fromEnvironment(lookup),
		source{values: flags, where: func(one *setting) string { return "--" + one.name }})
	cfg, err := mergeSources(sources...)
	if err != nil {
		return cfg, err
	}
	if err := cfg.readFastTicks(lookup); err != nil {
		return cfg, err
	}
	cfg.divideMemory(goLimit(lookup))
	return cfg, check(&cfg)
}

// ForBackups reads only the settings backup.*, from the environment and an optional file.
func ForBackups(file string) (Config, error) {
	sources := []source{fromEnvironment(os.LookupEnv)}
	if file != "" {
		s, err := fromFile(file)
		if err != nil {
			return Config{}, err
		}
		sources = append([]source{s}, sources...)
	}
	for _, s := range sources {
		maps.DeleteFunc(s.values, func(name, _ string) bool { return !strings.HasPrefix(name, "backup-") })
	}
	return mergeSources(sources...)
}

// check reports missing settings by their flags. Validate checks the rest.
func check(cfg *Config) error {
	c := &cfg.Node
	needed := []struct{ name, value, example string }{
		{"name", c.Name, "n1"}, {"data", c.Data, "/var/lib/lockstep"},
	}
	for _, n := range needed {
		if n.value == "" {
			return cli.Usagef("--%s is missing: give it, LOCKSTEP_%s or the key %s of the file, for example %s",
				n.name, strings.ToUpper(n.name), n.name, n.example)
		}
	}
	if err := node.Validate(c); err != nil {
		return cli.Usagef("%w", cfg.locate(err))
	}
	return nil
}

// source provides settings. Flags override the environment, which overrides the file.
type source struct {
	values map[string]string     // by the setting's name
	where  func(*setting) string // names the place, for errors
}

// mergeSources merges sources, lowest priority first. Its errors are usage errors that name the place.
func mergeSources(sources ...source) (Config, error) {
	c := Defaults()
	c.given, c.places = map[string]string{}, map[string]string{}
	all := definitions()
	for _, from := range sources {
		for i := range all {
			text, ok := from.values[all[i].name]
			if !ok {
				continue
			}
			if err := all[i].set(&c, text); err != nil {
				return c, cli.Usagef("%s: %w", from.where(&all[i]), err)
			}
			key, place := all[i].key(), from.where(&all[i])
			if before, ok := c.given[all[i].name]; ok && before != text {
				c.Overridden = append(c.Overridden, place+" overrides "+c.places[key])
			}
			c.given[all[i].name], c.places[key] = text, place
		}
	}
	return c, nil
}

// locate adds the line or variable to an error of Validate.
func (c *Config) locate(err error) error {
	var wrong interface{ Setting() string }
	if !errors.As(err, &wrong) {
		return err
	}
	key := wrong.Setting()
	place, ok := c.places[key]
	if !ok || strings.HasPrefix(place, "--") { // a flag is in plain sight
		return err
	}
	return fmt.Errorf("%s: %w", strings.TrimSuffix(place, ": "+key), err)
}

// NeedRestart lists the settings that differ from the running ones, except the log level, which
// a reload applies.
func (c *Config) NeedRestart(running *Config) (changed []string) {
	for _, one := range definitions() {
		if one.name != "log-level" && c.given[one.name] != running.given[one.name] {
			changed = append(changed, one.key())
		}
	}
	return changed
}

// fromEnvironment reads LOCKSTEP_…; a variable that is empty counts as absent.
func fromEnvironment(lookup func(string) (string, bool)) source {
	s := source{values: map[string]string{}, where: (*setting).variable}
	for _, one := range definitions() {
		if text, ok := lookup(one.variable()); ok && text != "" {
			s.values[one.name] = text
		}
	}
	return s
}

// UnknownVariables returns the LOCKSTEP_… variables that nothing reads. They are probably
// misspelt.
func UnknownVariables(environment []string) []string {
	known := map[string]bool{"LOCKSTEP_CONFIG": true, "LOCKSTEP_CONTEXT": true, "LOCKSTEP_SERVER": true, "LOCKSTEP_TOKEN": true, "LOCKSTEP_TOKEN_FILE": true, "LOCKSTEP_MIRROR_TO": true}
	known[FastTicksVariable] = true
	for _, s := range definitions() {
		known[s.variable()] = true
	}
	strange := map[string]bool{}
	for _, pair := range environment {
		name, _, _ := strings.Cut(pair, "=")
		if strings.HasPrefix(name, "LOCKSTEP_") && !known[name] {
			strange[name] = true
		}
	}
	return slices.Sorted(maps.Keys(strange))
}

// flagValue is a setting's flag: text that is read later, with the other sources.
type flagValue struct {
	one    *setting
	values map[string]string
}

func (f *flagValue) String() string { return f.values[f.one.name] }

func (f *flagValue) Type() string {
	if f.one.kind == yesNo {
		return "bool"
	}
	return f.one.arg
}

func (f *flagValue) Set(text string) error {
	if before, ok := f.values[f.one.name]; ok && (f.one.kind == list || f.one.kind == pairs) {
		text = before + "," + text
	}
	f.values[f.one.name] = text
	return nil
}

// AddFlags adds a flag for each setting. The flags put their text into given, for Load.
func AddFlags(c *cobra.Command, given map[string]string) {
	all := definitions()
	for i := range all {
		f := c.Flags().VarPF(&flagValue{one: &all[i], values: given}, all[i].name, "", all[i].help())
		if all[i].kind == yesNo {
			f.NoOptDefVal = "true"
		}
	}
}
