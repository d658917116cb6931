package node

import (
	"context"
	"errors"
	"io"

	"lockstep/router/api"
	"lockstep/router/node/internal/salvage"
)

// ListFolder describes the copies in the data folder of a node that doesn't run, such as a removed one.
// It needs no cluster, and changes no copy.
func ListFolder(ctx context.Context, data string) (api.SetAsideList, error) {
	f, err := salvage.OpenFolder(data)
	if err != nil {
		return api.SetAsideList{}, err
	}
	list, err := f.List(ctx)
	return list, errors.Join(err, f.Close())
}

// SalvageFolder lists up to spec.Limit transactions of such a copy, after the revision spec.After. Unless recording
// is nil, it also writes the whole copy there, for a restore as a new group.
func SalvageFolder(ctx context.Context, data string, spec api.SalvageSpec, recording io.Writer) (api.Salvage, error) {
	f, err := salvage.OpenFolder(data)
	if err != nil {
		return api.Salvage{}, err
	}
	page, err := f.Salvage(ctx, spec, recording)
	return page, errors.Join(err, f.Close())
}
