package client

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"strings"

	"lockstep/txlog/system"
)

// maxCredentialBytes limits a file with a token or with certificates. A system's whole list of authorities fits.
const maxCredentialBytes = 16 << 20

// FromEnvironment returns a client for the cluster that the environment names, and the group in
// LOCKSTEP_GROUP, if any. A task's command needs nothing else, because its node sets the variables.
func FromEnvironment() (c *Client, group string, err error) {
	cfg, err := ConfigFromEnvironment()
	if err != nil {
		return nil, "", err
	}
	if c, err = New(cfg); err != nil {
		return nil, "", fmt.Errorf("LOCKSTEP_SERVER: %w", err)
	}
	return c, os.Getenv("LOCKSTEP_GROUP"), nil
}

// ConfigFromEnvironment reads the variables of the command line: LOCKSTEP_SERVER, LOCKSTEP_TOKEN or
// LOCKSTEP_TOKEN_FILE, and the files LOCKSTEP_CACERT, LOCKSTEP_CERT and LOCKSTEP_KEY. Only the first
// is required.
func ConfigFromEnvironment() (cfg Config, err error) {
	for server := range strings.SplitSeq(os.Getenv("LOCKSTEP_SERVER"), ",") {
		if server = strings.TrimSpace(server); server != "" {
			cfg.Servers = append(cfg.Servers, server)
		}
	}
	if len(cfg.Servers) == 0 {
		return Config{}, errors.New("client: LOCKSTEP_SERVER is not set: run this program as a task, or set it to a node's address, such as 127.0.0.1:7400")
	}
	if cfg.Token, err = TokenOf("", "", os.Getenv); err != nil {
		return Config{}, fmt.Errorf("client: LOCKSTEP_TOKEN_FILE: %w", err)
	}
	if cfg.TLS, err = tlsOf(os.Getenv("LOCKSTEP_CACERT"), os.Getenv("LOCKSTEP_CERT"), os.Getenv("LOCKSTEP_KEY")); err != nil {
		return Config{}, fmt.Errorf("client: %w", err)
	}
	return cfg, nil
}

// tlsOf reads the files that the variables name. It returns nil if there are none.
func tlsOf(authority, certificate, key string) (*tls.Config, error) {
	if authority == "" && certificate == "" && key == "" {
		return nil, nil
	}
	settings := &tls.Config{MinVersion: tls.VersionTLS12}
	if authority != "" {
		text, err := system.ReadPEM(authority, maxCredentialBytes)
		if err != nil {
			return nil, fmt.Errorf("LOCKSTEP_CACERT: %w", err)
		}
		if settings.RootCAs = x509.NewCertPool(); !settings.RootCAs.AppendCertsFromPEM(text) {
			return nil, fmt.Errorf("LOCKSTEP_CACERT: %s has no certificate in PEM form", authority)
		}
	}
	if (certificate == "") != (key == "") {
		return nil, errors.New("set both LOCKSTEP_CERT and LOCKSTEP_KEY, or neither")
	}
	if certificate != "" {
		own, err := readKeyPair(certificate, key)
		if err != nil {
			return nil, fmt.Errorf("LOCKSTEP_CERT and LOCKSTEP_KEY: %w", err)
		}
		settings.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &own, nil }
	}
	return settings, nil
}

func readKeyPair(certificateFile, keyFile string) (tls.Certificate, error) {
	certificate, err := system.ReadPEM(certificateFile, maxCredentialBytes)
	if err != nil {
		return tls.Certificate{}, err
	}
	key, err := system.ReadPEM(keyFile, maxCredentialBytes)
	if err != nil {
		return tls.Certificate{}, err
	}
	return tls.X509KeyPair(certificate, key)
}

// IsFenced reports whether a request was refused because its sender no longer holds its task. That
// is final: another node may already do the work, so the program should stop.
func IsFenced(err error) bool { return HasCode(err, "fenced") }
