package api

// Quota is the limit of a group's size, and how much of it the group uses.
type Quota struct {
	LimitBytes int64 `json:"limit_bytes"`
	UsedBytes  int64 `json:"used_bytes"`
	// Measuring means that UsedBytes still lacks the data that is older than the quota.
	Measuring bool `json:"measuring,omitempty"`
}
