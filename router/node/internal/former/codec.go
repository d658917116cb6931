package former

import (
	"encoding/json"
	"slices"

	"lockstep/router/node/catalog"
	"lockstep/router/node/datadir"
	"lockstep/router/node/internal/outvote"
)

// file is the form of shards.json. Released versions read and write it, so its names and their order are fixed.
type file struct {
	Era      uint64            `json:"era"`
	Catalog  uint64            `json:"catalog,omitempty"`
	Revision uint64            `json:"revision,omitempty"`
	Groups   map[uint64]string `json:"groups"`
	Data     map[uint64]uint64 `json:"data,omitempty"`
	Lost     []Row             `json:"lost,omitempty"`
	Spare    []Row             `json:"spare,omitempty"`
	// Singles is apart from Lost, because an earlier release would take its rows for whole shards.
	Singles  []Row             `json:"singles,omitempty"`
	Outvoted datadir.ReplicaID `json:"outvoted,omitzero"`
	Doubts   []doubtRow        `json:"doubts,omitempty"`
	Reserved []uint64          `json:"reserved,omitempty"`

	Labels map[uint64]map[string]string `json:"labels,omitempty"`
}

type doubtRow struct {
	Of        datadir.ReplicaID `json:"of"`
	Committed outvote.Timeline  `json:"committed"`
}

// Row is the released form of a Copy that isn't Doubted. It spells the state and the cause as booleans.
type Row struct {
	Group     string `json:"group"`
	Shard     uint64 `json:"shard"`
	Era       uint64 `json:"era"`
	Data      uint64 `json:"data,omitempty"`
	Single    bool   `json:"single,omitempty"`
	Differed  bool   `json:"differed,omitempty"`
	Equal     uint64 `json:"equal,omitempty"`
	Aside     bool   `json:"aside,omitempty"`
	Redundant bool   `json:"redundant,omitempty"`
	Dropped   bool   `json:"dropped,omitempty"`
}

// Row returns the entry's released form.
func (c Copy) Row() Row {
	return Row{
		Group:     c.Group,
		Shard:     c.Of.Shard,
		Era:       c.Era,
		Data:      c.Of.Replica,
		Single:    c.Cause != Abandoned,
		Differed:  c.Differed(),
		Equal:     c.Equal,
		Aside:     c.Cause == Outvoted && !catalog.IsSystem(c.Of.Shard), // a catalog is never quarantined, so its row doesn't say it
		Redundant: c.Cause == Redundant,
		Dropped:   c.State == Dropping,
	}
}

// Copy returns the listed entry that a row stands for.
func (r Row) Copy() Copy {
	of := datadir.ReplicaID{Shard: r.Shard, Replica: r.Data}
	c := Copy{State: Lost, Cause: r.cause(), Group: r.Group, Of: of, Era: r.Era, Equal: r.Equal}
	if r.Dropped {
		c.State = Dropping
	}
	return c
}

func (r Row) cause() Cause {
	switch {
	case !r.Single:
		return Abandoned
	case !r.Differed:
		return Forgotten
	case r.Aside || catalog.IsSystem(r.Shard):
		return Outvoted
	case r.Redundant:
		return Redundant
	}
	return Diverged
}

// MarshalJSON returns the contents of shards.json.
func (l Ledger) MarshalJSON() ([]byte, error) {
	f := file{
		Era: l.Version.Era, Catalog: l.Version.Catalog, Revision: l.Version.Revision,
		Groups: l.Groups, Data: l.Data, Outvoted: l.OutvotedCatalog, Reserved: l.Reserved, Labels: l.Labels,
	}
	for _, c := range l.Copies {
		switch {
		case c.State == Doubted:
			f.Doubts = append(f.Doubts, doubtRow{Of: c.Of, Committed: c.Committed})
		case c.State == Spare:
			f.Spare = append(f.Spare, c.Row())
		case c.Cause == Abandoned:
			f.Lost = append(f.Lost, c.Row())
		default:
			f.Singles = append(f.Singles, c.Row())
		}
	}
	return json.Marshal(f)
}

// UnmarshalJSON reads shards.json as any release has written it.
func (l *Ledger) UnmarshalJSON(raw []byte) error {
	var f file
	if err := json.Unmarshal(raw, &f); err != nil {
		return err
	}
	*l = Ledger{
		Version: Version{Era: f.Era, Catalog: f.Catalog, Revision: f.Revision},
		Groups:  f.Groups, Data: f.Data, OutvotedCatalog: f.Outvoted, Reserved: f.Reserved, Labels: f.Labels,
	}
	for _, row := range slices.Concat(f.Lost, f.Singles) {
		l.Copies = append(l.Copies, row.Copy())
	}
	for _, row := range f.Spare {
		c := row.Copy()
		c.State = Spare
		l.Copies = append(l.Copies, c)
	}
	for _, row := range f.Doubts {
		l.Copies = append(l.Copies, Doubt(row.Of, row.Committed))
	}
	return nil
}
