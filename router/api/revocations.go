package api

// RevocationList is a request to revoke certificates.
type RevocationList struct {
	List string `json:"list"` // in PEM, signed by an authority of the cluster
}

// Revocation says which nodes refuse the certificates of a list.
type Revocation struct {
	Nodes []NodeRevocation `json:"nodes"`
}

// NodeRevocation is one node's part of a Revocation.
type NodeRevocation struct {
	Node      string `json:"node"`
	Confirmed bool   `json:"confirmed"`
	Reason    string `json:"reason,omitempty"` // why it has not confirmed
}
