package client

import "context"

// Quota is the limit of a group's size, and how much of it the group uses.
type Quota struct {
	LimitBytes int64 `json:"limit_bytes"`
	UsedBytes  int64 `json:"used_bytes"`
	// Measuring means that UsedBytes still lacks the data that is older than the quota.
	Measuring bool `json:"measuring,omitempty"`
}

type restoringKey struct{}

// Restoring returns a context whose single transactions and uploads bring back lost data. They pass
// a group's quota if the caller may also change that.
func Restoring(ctx context.Context) context.Context {
	return context.WithValue(ctx, restoringKey{}, true)
}

func isRestoring(ctx context.Context) bool { return ctx.Value(restoringKey{}) != nil }
