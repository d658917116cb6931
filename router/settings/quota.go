package settings

import (
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
)

// KeyQuota names the limit of a group's size. It needs format 10.
const KeyQuota = "quota"

const noQuota = "none"

// leastBareQuota is the smallest quota that needs no unit. A forgotten unit would stop all writes.
const leastBareQuota = 1024

func readGroupQuota(raw json.RawMessage, s *Settings) error {
	text := strings.Trim(string(raw), `" `)
	if text == noQuota {
		return nil
	}
	if n, err := strconv.ParseUint(text, 10, 64); err == nil && n < leastBareQuota {
		return fmt.Errorf("%d bytes would stop all writes: add a unit, as in 50GiB or 50B, or write %s for no quota", n, noQuota)
	}
	return readQuota(raw, &s.Quota)
}

// showGroupQuota uses the largest unit that divides the quota, binary or decimal.
func showGroupQuota(s *Settings) any {
	if s.Quota == 0 {
		return noQuota
	}
	n, unit := s.Quota, "B"
	for _, larger := range []string{"kB", "MB", "GB", "TB"} {
		if n%1000 != 0 {
			break
		}
		n, unit = n/1000, larger
	}
	decimal, binary := strconv.FormatInt(n, 10)+unit, size(s.Quota)
	if s.Quota%1024 == 0 && len(binary) <= len(decimal)+len("i") {
		return binary
	}
	return decimal
}
