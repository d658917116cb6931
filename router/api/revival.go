package api

// CheckRevival refuses an order that may bring revoked tokens back, unless the operator has confirmed that.
func (o RecoveryOrder) CheckRevival(mayRevive bool) error {
	if !mayRevive || o.ReviveAccess {
		return nil
	}
	return Invalid("/revive_access", "the catalog goes back in time, so revoked tokens may work again: "+
		"confirm that with --revive-access, or over HTTP with revive_access; if your command line lacks that flag, upgrade it")
}
