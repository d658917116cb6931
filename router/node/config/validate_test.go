package config

import (
	"strings"
	"testing"
)

func TestValidateNamesTheWrongSetting(t *testing.T) {
	for want, change := range map[string]func(*Config){
		`name is "N1"`:           func(c *Config) { c.Name = "N1" },
		"http and raft are both": func(c *Config) { c.HTTP = c.Raft },
		"it is not an address":   func(c *Config) { c.Join = []string{"n2"} },
		"join_token has 5":       func(c *Config) { c.JoinToken = "short" },
		"give all three":         func(c *Config) { c.Security.Cert = "n1.crt" },
		"check_every is 0s":      func(c *Config) { c.CheckEvery = 0 },
	} {
		c := Defaults()
		c.Name, c.Data = "n1", t.TempDir()
		change(&c)
		if err := c.Validate(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestExposedAddressNeedsCertificatesOrInsecure(t *testing.T) {
	c := Defaults()
	c.Name, c.Data, c.HTTPListen = "n1", t.TempDir(), ":7400"
	const fix = "lockstep cert node n1 --host HOST makes certificates; then add --cacert ca.crt --cert n1.crt --key n1.key"
	if err := c.Validate(); err == nil || !strings.Contains(err.Error(), fix) {
		t.Errorf("got %v, want %q", err, fix)
	}
	for _, c.Security = range []Security{{Insecure: true}, {CACert: "ca.crt", Cert: "n1.crt", Key: "n1.key"}} {
		if err := c.Validate(); err != nil {
			t.Errorf("%+v: %v", c.Security, err)
		}
	}
}

func TestDeployingWithoutAuthenticationStaysOnThisMachine(t *testing.T) {
	for want, change := range map[string]func(*Config){
		"":                     func(c *Config) { c.CORSOrigins = []string{"http://localhost:3000"} },
		"http_listen is :7400": func(c *Config) { c.HTTPListen = ":7400" },
		"raft_listen is :7500": func(c *Config) { c.RaftListen = ":7500" },
		"cors_origins has *":   func(c *Config) { c.CORSOrigins = []string{"*"} },
	} {
		c := Defaults()
		c.Name, c.Data, c.Security.Insecure, c.OpenDeploy = "n1", t.TempDir(), true, true
		change(&c)
		if err := c.Validate(); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
