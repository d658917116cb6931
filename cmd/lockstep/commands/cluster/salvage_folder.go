package cluster

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"strconv"

	"lockstep/cmd/lockstep/cli"
	"lockstep/router/api"
	"lockstep/router/node"
	"lockstep/txlog/outfile"
)

// folderPage is the default of --limit with --data.
const folderPage = 100

// runOnFolder reads the data folder of a node that doesn't run. It contacts no cluster.
func (s *salvage) runOnFolder(ctx context.Context, args []string) error {
	switch {
	case s.data == "":
		return cli.Usagef("--data: name the data folder of the stopped node; without --data, use --as instead of --out")
	case s.discard:
		return cli.Usagef("--data only reads: delete the folder yourself, and then run --discard without --data")
	case s.As != "":
		return cli.Usagef("--data contacts no cluster: use --out FILE instead of --as, and then lockstep restore FILE --group %s", s.As)
	case s.Failover != 0:
		return cli.Usagef("with --data, choose the copy by --id instead of --failover")
	case cli.IsOutput(s.out):
		return cli.Usagef("--out: name a file, because the transactions are listed on standard output")
	case len(args) == 0:
		return s.listFolder(ctx)
	default:
		return s.salvageFolder(ctx, args[0])
	}
}

func (s *salvage) listFolder(ctx context.Context) error {
	list, err := node.ListFolder(ctx, s.data)
	if err != nil {
		return err
	}
	doc, err := json.Marshal(list)
	if err != nil {
		return err
	}
	return s.Show(s.form, doc, func(w io.Writer) error {
		t := cli.NewTable(w, "GROUP", "NODE", "LAST REVISION", "ID", "NOTE")
		for _, c := range list.Copies {
			last := strconv.FormatUint(c.Last, 10)
			switch {
			case c.Error != "":
				t.Add(c.Group, c.Node, "", c.ID, "can't be read: "+c.Error)
			case c.Incomplete != "":
				t.Add(c.Group, c.Node, last, c.ID, "may lack the end of its log: "+c.Incomplete)
			default:
				t.Add(c.Group, c.Node, last, c.ID, "")
			}
		}
		return t.Write(w)
	})
}

func (s *salvage) salvageFolder(ctx context.Context, group string) error {
	limit := min(cmp.Or(s.Limit, folderPage), math.MaxInt32)
	page, err := s.readFolder(ctx, api.SalvageSpec{Group: group, ID: s.ID, After: s.After, Limit: int(limit)})
	if err != nil {
		return err
	}
	doc, err := json.Marshal(page)
	if err != nil {
		return err
	}
	return s.Show(s.form, doc, func(w io.Writer) error {
		has := fmt.Sprintf("%s has %s up to revision %d.", page.From.Node, group, page.From.Last)
		fmt.Fprintln(w, cli.Plain(has), "Its folder doesn't say how much of that the cluster has kept.")
		if s.out != "" {
			fmt.Fprintln(w, cli.Plain(fmt.Sprintf("To open it as a paused fork: lockstep restore %s --group %s-lost", s.out, group)))
		}
		return transactionsTable(w, page)
	})
}

// readFolder also writes the recording, if --out asks for one.
func (s *salvage) readFolder(ctx context.Context, spec api.SalvageSpec) (api.Salvage, error) {
	if s.out == "" {
		return node.SalvageFolder(ctx, s.data, spec, nil)
	}
	file, err := s.OutFile(s.out, outfile.Create)
	if err != nil {
		return api.Salvage{}, cli.Usagef("--out: %w", err)
	}
	defer file.Discard()
	page, err := node.SalvageFolder(ctx, s.data, spec, file)
	if err != nil {
		return page, err
	}
	return page, file.Commit()
}
