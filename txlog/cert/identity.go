package cert

import (
	"crypto/x509"
	"slices"
	"strings"
)

// nodeUnit is the organizational unit in the subject of a node's certificate.
const nodeUnit = "lockstep-node"

// Identity is who a certificate names. It doesn't say whether the certificate can be trusted, so
// use it only for verified ones.
type Identity struct {
	// Name is the common name of the subject.
	Name string
	// Node is true for a node and false for a client.
	Node bool
}

// Of returns who a certificate names.
func Of(c *x509.Certificate) Identity {
	return Identity{Name: c.Subject.CommonName, Node: nodeLacks(c) == ""}
}

// nodeLacks names what a certificate lacks to be a node's, in the words that other authorities use.
func nodeLacks(c *x509.Certificate) string {
	var lacks []string
	if !slices.Contains(c.Subject.OrganizationalUnit, nodeUnit) {
		lacks = append(lacks, "OU="+nodeUnit+" in its subject")
	}
	if !slices.Contains(c.ExtKeyUsage, x509.ExtKeyUsageServerAuth) {
		lacks = append(lacks, "the extended key usage serverAuth")
	}
	if !slices.Contains(c.ExtKeyUsage, x509.ExtKeyUsageClientAuth) {
		lacks = append(lacks, "the extended key usage clientAuth")
	}
	return strings.Join(lacks, " and ")
}

func (i Identity) String() string {
	if i.Node {
		return "node " + i.Name
	}
	return "client " + i.Name
}
