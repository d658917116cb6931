package main

import (
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"

	"lockstep/router/node"
)

// kind is the shape of a setting's value.
type kind int

const (
	oneValue kind = iota
	yesNo
	list  // separated by commas; a sequence in the file
	pairs // NAME=VALUE, separated by commas; a mapping in the file
)

func (k kind) String() string {
	return [...]string{"one value", "true or false", "a list", "names with values"}[k]
}

// setting is one thing that can be configured. The flag is its name; the
// environment variable is LOCKSTEP_ and the name in capitals, with "_" for "-"; the
// key of the file has "_" for "-" too.
type setting struct {
	name  string
	arg   string // what stands for the value in --help
	kind  kind
	usage string
	set   func(c *serveConfig, text string) error
	show  func(c *serveConfig) any // its value; nil where there is no default
}

// sections of the file hold settings whose names begin alike: --tasks-commands is
// tasks.commands there, or commands below tasks.
var sections = [...]string{"tasks", "backup"}

// key is a setting's in the file.
func (s *setting) key() string {
	for _, section := range sections {
		if rest, ok := strings.CutPrefix(s.name, section+"-"); ok {
			return section + "." + strings.ReplaceAll(rest, "-", "_")
		}
	}
	return strings.ReplaceAll(s.name, "-", "_")
}

// help is the line of --help: what it is, and the default.
func (s *setting) help() string {
	if s.show == nil {
		return s.usage
	}
	c := defaultServeConfig()
	return fmt.Sprintf("%s (default %v)", s.usage, s.show(&c))
}

func (s *setting) variable() string {
	return "LOCKSTEP_" + strings.ToUpper(strings.ReplaceAll(s.name, "-", "_"))
}

// serveConfig is what serve works with: the node's own configuration, and how the
// process keeps its log.
type serveConfig struct {
	node       node.Config
	logLevel   slog.Level
	logFormat  string
	debug      string            // where the process is looked into, from its own machine; empty: nowhere
	given      map[string]string // the text of each setting that has one, by name
	places     map[string]string // where that text is, by the setting's key
	overridden []string          // values that have no effect, because a stronger source has another
}

func defaultServeConfig() serveConfig {
	return serveConfig{node: node.Defaults(), logLevel: slog.LevelInfo, logFormat: "text"}
}

// settings is the table of all settings, in the order of --help. It is the one
// place where a setting has its name.
func settings() []setting {
	return []setting{
		{"name", "NAME", oneValue, "the node's name, unique in the cluster, for example n1",
			func(c *serveConfig, t string) error { c.node.Name = t; return nil }, nil},
		{"data", "DIR", oneValue, "the folder of the node's data; made where it is missing, used by one node only",
			func(c *serveConfig, t string) error { c.node.Data = t; return nil }, nil},
		{"http", "ADDR", oneValue, "where clients are served, host:port",
			func(c *serveConfig, t string) error { c.node.HTTP = t; return nil },
			func(c *serveConfig) any { return c.node.HTTP }},
		{"raft", "ADDR", oneValue, "where other nodes are served, host:port, on a private network",
			func(c *serveConfig, t string) error { c.node.Raft = t; return nil },
			func(c *serveConfig) any { return c.node.Raft }},
		{"http-listen", "ADDR", oneValue, "listen for clients here, and only advertise --http; :7400 means all addresses of this machine",
			func(c *serveConfig, t string) error { c.node.HTTPListen = t; return nil }, nil},
		{"raft-listen", "ADDR", oneValue, "listen for nodes here, and only advertise --raft",
			func(c *serveConfig, t string) error { c.node.RaftListen = t; return nil }, nil},
		{"shutdown-delay", "DURATION", oneValue, "how long a stopping node keeps serving after /readyz answers 503, so that proxies notice",
			func(c *serveConfig, t string) error { return setDuration(&c.node.ShutdownDelay, t) },
			func(c *serveConfig) any { return c.node.ShutdownDelay }},
		{"cacert", "FILE", oneValue, "the authorities by whose certificates nodes and clients are known; with --cert and --key: TLS everywhere",
			func(c *serveConfig, t string) error { c.node.Security.CACert = t; return nil }, nil},
		{"crl", "FILE", oneValue, "the certificates that count no more, as \"lockstep cert revoke\" lists them; it is followed while the node runs",
			func(c *serveConfig, t string) error { c.node.Security.Revoked = t; return nil }, nil},
		{"cert", "FILE", oneValue, "the node's certificate, which lockstep cert node makes; taken in anew when the file changes",
			func(c *serveConfig, t string) error { c.node.Security.Cert = t; return nil }, nil},
		{"key", "FILE", oneValue, "its key",
			func(c *serveConfig, t string) error { c.node.Security.Key = t; return nil }, nil},
		{"http-cert", "FILE", oneValue, "another certificate for clients, for example a public authority's (default: that of --cert)",
			func(c *serveConfig, t string) error { c.node.Security.HTTPCert = t; return nil }, nil},
		{"http-key", "FILE", oneValue, "its key",
			func(c *serveConfig, t string) error { c.node.Security.HTTPKey = t; return nil }, nil},
		{"client-cert-auth", "", yesNo, "clients must show a certificate of --cacert; without this they may",
			func(c *serveConfig, t string) error { return setBool(&c.node.Security.ClientCertAuth, t) }, nil},
		{"insecure", "", yesNo, "listen where other machines reach the node although it has no certificate",
			func(c *serveConfig, t string) error { return setBool(&c.node.Security.Insecure, t) }, nil},
		{"cors-origins", "ORIGIN,...", list, "web pages that may use this node from a browser, beside its own console: https://app.example.org, http://localhost:3000, or * for all (default none)",
			func(c *serveConfig, t string) error { c.node.CORSOrigins = splitList(t); return nil }, nil},
		{"bootstrap", "", yesNo, "begin a new cluster with this node, or together with all that --join names; on a node that has data it changes nothing",
			func(c *serveConfig, t string) error { return setBool(&c.node.Bootstrap, t) }, nil},
		{"join", "ADDR,...", list, "join the cluster that one of these nodes' raft addresses belongs to; a node that has data finds the others there if all addresses have changed",
			func(c *serveConfig, t string) error { c.node.Join = splitList(t); return nil }, nil},
		{"join-token", "TOKEN", oneValue, "by what a node that is new may join; with --bootstrap others need it from then on",
			func(c *serveConfig, t string) error { c.node.JoinToken = t; return nil }, nil},
		{"replace", "", yesNo, "with an empty data folder: take the place of the node of this name, whose data is lost",
			func(c *serveConfig, t string) error { return setBool(&c.node.Replace, t) }, nil},
		{"raft-profile", "lan|wan", oneValue, "how fast failures are noticed, alike on all nodes: lan within a data centre, wan beyond",
			func(c *serveConfig, t string) error { c.node.Profile = keyword(t); return nil },
			func(c *serveConfig) any { return c.node.Profile }},
		{"labels", "NAME=VALUE,...", pairs, "labels for placement, for example zone=eu-1",
			func(c *serveConfig, t string) (err error) {
				c.node.Labels, err = parsePairs(splitList(t))
				return err
			}, nil},
		{"cache-bytes", "BYTES", oneValue, "memory for blocks read from disk, shared by all groups",
			func(c *serveConfig, t string) error { return setBytes(&c.node.CacheBytes, t) },
			func(c *serveConfig) any { return c.node.CacheBytes }},
		{"memtable-bytes", "BYTES", oneValue, "memory for rows not yet written to disk, shared by all groups",
			func(c *serveConfig, t string) error { return setBytes(&c.node.MemTableBytes, t) },
			func(c *serveConfig) any { return c.node.MemTableBytes }},
		{"apply-cores", "NUMBER", oneValue, "how many cores may execute the transactions of one group at a time: speed alone depends on it",
			func(c *serveConfig, t string) error { return setInt(&c.node.ApplyCores, t) },
			func(c *serveConfig) any { return c.node.ApplyCores }},
		{"query-budget", "TIMES", oneValue, "how many times a transaction's budget of steps, rows and cost a query may use",
			func(c *serveConfig, t string) error { return setInt(&c.node.QueryBudget, t) },
			func(c *serveConfig) any { return c.node.QueryBudget }},
		{"disk-reserve", "BYTES", oneValue, "how much of the disk stays free: groups of which no majority of the copies has that take no writes; 0: a twentieth, 4 GiB at most",
			func(c *serveConfig, t string) error { return setBytes(&c.node.DiskReserve, t) },
			func(c *serveConfig) any { return c.node.DiskReserve }},
		{"check-every", "DURATION", oneValue, "after how long the copies of a group compare their running digests",
			func(c *serveConfig, t string) error { return setDuration(&c.node.CheckEvery, t) },
			func(c *serveConfig) any { return c.node.CheckEvery }},
		{"check-revisions", "NUMBER", oneValue, "after how many revisions they do so at the latest",
			func(c *serveConfig, t string) error { return setInt(&c.node.CheckRevisions, t) },
			func(c *serveConfig) any { return c.node.CheckRevisions }},
		{"scrub-every", "DURATION", oneValue, "after how long they compare whole contents, which finds data that was altered on disk; 0: never",
			func(c *serveConfig, t string) error { return setDuration(&c.node.ScrubEvery, t) },
			func(c *serveConfig) any { return c.node.ScrubEvery }},
		{"scrub-bytes", "BYTES", oneValue, "how many bytes a second are read for that at most",
			func(c *serveConfig, t string) error { return setBytes(&c.node.ScrubBytes, t) },
			func(c *serveConfig) any { return c.node.ScrubBytes }},
		{"tasks-commands", "PATH,...", list, "programs that tasks may have this node run, absolute paths or NAME=PATH (default none)",
			func(c *serveConfig, t string) error { c.node.Commands = splitList(t); return nil }, nil},
		{"tasks-webhook-hosts", "HOST,...", list, "hosts that tasks may have this node call, for example hooks.example.org or *.example.org (default none)",
			func(c *serveConfig, t string) error { c.node.WebhookHosts = splitList(t); return nil }, nil},
		{"tasks-webhook-secret", "TEXT", oneValue, "signs these calls (X-Lockstep-Signature-256); better given by file or environment",
			func(c *serveConfig, t string) error { c.node.WebhookSecret = t; return nil }, nil},
		{"backup-dir", "DIR", oneValue, "where the backups go that this node makes: a folder, or s3://BUCKET/PREFIX (default none)",
			func(c *serveConfig, t string) error { c.node.BackupDir = t; return nil }, nil},
		{"backup-endpoint", "URL", oneValue, "the store that has the bucket, for example https://s3.example.org (default AWS_ENDPOINT_URL, or Amazon's)",
			func(c *serveConfig, t string) error { c.node.BackupServer.Endpoint = t; return nil }, nil},
		{"backup-region", "NAME", oneValue, "its region (default AWS_REGION, or what the store says)",
			func(c *serveConfig, t string) error { c.node.BackupServer.Region = t; return nil }, nil},
		{"backup-credentials", "FILE", oneValue, "the keys for it, in the form of ~/.aws/credentials (default AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or that file)",
			func(c *serveConfig, t string) error { c.node.BackupServer.Credentials = t; return nil }, nil},
		{"backup-machine-role", "", yesNo, "take the credentials that a cloud gives this machine, its container or its web identity",
			func(c *serveConfig, t string) error { return setBool(&c.node.BackupServer.MachineRole, t) }, nil},
		{"backup-recipients", "KEY,...", list, "public keys that they are encrypted for; lockstep backup key makes one (default not encrypted)",
			func(c *serveConfig, t string) error { c.node.BackupRecipients = splitList(t); return nil }, nil},
		{"backup-identity", "FILE", oneValue, "a secret key, only where this node shall read encrypted backups too (default none)",
			func(c *serveConfig, t string) error { c.node.BackupIdentity = t; return nil }, nil},
		{"backup-whole", "DURATION", oneValue, "after how long one is whole again; in between only the log since the last one is kept; 0: all are whole",
			func(c *serveConfig, t string) error { return setDuration(&c.node.BackupWhole, t) },
			func(c *serveConfig) any { return c.node.BackupWhole }},
		{"backup-keep", "NUMBER", oneValue, "how many backups of a group stay there; 0: all",
			func(c *serveConfig, t string) error { return setInt(&c.node.BackupKeep, t) },
			func(c *serveConfig) any { return c.node.BackupKeep }},
		{"backup-max-age", "DURATION", oneValue, "how old they may become, but for the newest; 0: any age",
			func(c *serveConfig, t string) error { return setDuration(&c.node.BackupMaxAge, t) },
			func(c *serveConfig) any { return c.node.BackupMaxAge }},
		{"traces", "URL", oneValue, "the collector that requests are traced to by OTLP, as http://127.0.0.1:4318 (default what OTEL_EXPORTER_OTLP_ENDPOINT and the other variables of OpenTelemetry say, or none)",
			func(c *serveConfig, t string) error { c.node.Traces = t; return nil }, nil},
		{"log-level", "LEVEL", oneValue, "debug, info, warn or error",
			func(c *serveConfig, t string) error { return setLevel(&c.logLevel, t) },
			func(c *serveConfig) any { return strings.ToLower(c.logLevel.String()) }},
		{"log-format", "FORMAT", oneValue, "text or json",
			func(c *serveConfig, t string) error { return setFormat(&c.logFormat, t) },
			func(c *serveConfig) any { return c.logFormat }},
		{"debug", "ADDR", oneValue, "where this node's log and profiles are looked into from its own machine, a loopback address such as 127.0.0.1:7600 (default nowhere)",
			func(c *serveConfig, t string) error { c.debug = t; return checkDebugAddress(t) }, nil},
	}
}

// source is where a setting's value comes from; a later one goes before an
// earlier one: file, environment, flags.
type source struct {
	values map[string]string     // by the setting's name
	where  func(*setting) string // names the place, for errors
}

// gather puts a node's configuration together from its sources, the weakest
// first. Errors name the place and are usage errors.
func gather(sources ...source) (serveConfig, error) {
	c := defaultServeConfig()
	c.given, c.places = map[string]string{}, map[string]string{}
	all := settings()
	for _, from := range sources {
		for i := range all {
			text, ok := from.values[all[i].name]
			if !ok {
				continue
			}
			if err := all[i].set(&c, text); err != nil {
				return c, usagef("%s: %w", from.where(&all[i]), err)
			}
			key, place := all[i].key(), from.where(&all[i])
			if before, ok := c.given[all[i].name]; ok && before != text {
				c.overridden = append(c.overridden, place+" overrides "+c.places[key])
			}
			c.given[all[i].name], c.places[key] = text, place
		}
	}
	return c, nil
}

// locate adds the line or variable to an error of Validate, which begins with a setting's key.
func (c *serveConfig) locate(err error) error {
	key, _, _ := strings.Cut(err.Error(), " ")
	key = strings.TrimRight(key, ":,")
	place, ok := c.places[key]
	if !ok || strings.HasPrefix(place, "--") { // a flag is in plain sight
		return err
	}
	return fmt.Errorf("%s: %w", strings.TrimSuffix(place, ": "+key), err)
}

// fromEnvironment reads LOCKSTEP_…; a variable that is empty counts as absent.
func fromEnvironment(lookup func(string) (string, bool)) source {
	s := source{values: map[string]string{}, where: (*setting).variable}
	for _, one := range settings() {
		if text, ok := lookup(one.variable()); ok && text != "" {
			s.values[one.name] = text
		}
	}
	return s
}

// strangeVariables finds LOCKSTEP_… variables that nothing reads: misspelt, most
// likely.
func strangeVariables(environment []string) []string {
	known := map[string]bool{"LOCKSTEP_CONFIG": true, "LOCKSTEP_SERVER": true, "LOCKSTEP_TOKEN": true, "LOCKSTEP_TOKEN_FILE": true}
	for _, s := range settings() {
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
