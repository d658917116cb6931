package settings

import "encoding/json"

// KeyQuota names the limit of a group's size. It needs format 10.
const KeyQuota = "quota"

const noQuota = "none"

func readGroupQuota(raw json.RawMessage, s *Settings) error {
	if string(raw) == `"`+noQuota+`"` {
		return nil
	}
	return readQuota(raw, &s.Quota)
}

func showGroupQuota(s *Settings) any {
	if s.Quota == 0 {
		return noQuota
	}
	return size(s.Quota)
}
