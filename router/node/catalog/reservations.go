package catalog

import (
	"fmt"
	"strconv"
	"strings"

	"lockstep/engine/value"
	"lockstep/txlog"
)

// reservedPrefix begins the names of the counters for reservations. Only format 10 writes them.
const reservedPrefix = "reserved/"

// Reservation is room for a replica of a group that is being forked or restored, and so isn't in the catalog yet.
type Reservation struct {
	By, On txlog.NodeID // By stages the group
	ID     uint64       // it is the same for all replicas of that group
	Bytes  int64
}

// Counter names the counter that has its Bytes.
func (r Reservation) Counter() string {
	return fmt.Sprintf("%s%s/%s/%d", reservedPrefix, r.By, r.On, r.ID)
}

func (c *Catalog) addReservation(row value.Value) {
	rest, isReservation := strings.CutPrefix(Text(row, "name"), reservedPrefix)
	if !isReservation {
		return
	}
	parts := strings.Split(rest, "/")
	if len(parts) != 3 {
		return
	}
	by, badBy := txlog.ParseNodeID(parts[0])
	on, badOn := txlog.ParseNodeID(parts[1])
	id, badID := strconv.ParseUint(parts[2], 10, 64)
	if badBy == nil && badOn == nil && badID == nil {
		c.Reservations = append(c.Reservations, Reservation{By: by, On: on, ID: id, Bytes: Number(row, "next")})
	}
}
