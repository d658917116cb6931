package node

// On Windows these checks could disturb a running node, so the errors only show at startup.

func writable(string) error { return nil }
func bindable(string) error { return nil }
func inUse(error) bool      { return false }
func idle(string) bool      { return false }
