package txlogtest

import "errors"

// Search decodes every file below a host's folder, and returns those that have the needle.
func Search(dir string, needle []byte) (files []string, err error) { return nil, errors.ErrUnsupported }
