package settings

// KeyUsedIDs names the setting that says what becomes of an id when its outcome ends. It needs format 10.
const KeyUsedIDs = "used_ids"

// Values of used_ids.
const (
	// UsedIDsKeep keeps a hash of each committed id that a caller chose, so that it never commits again.
	UsedIDsKeep = "keep"
	// UsedIDsForget deletes those hashes, and keeps no new ones.
	UsedIDsForget = "forget"
)

// ForgetsIDs reports whether the group has opted out of used ids.
func (s Settings) ForgetsIDs() bool { return s.UsedIDs == UsedIDsForget }
