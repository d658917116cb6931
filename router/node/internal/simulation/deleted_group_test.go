package simulation

import (
	"crypto/rand"
	"fmt"
	"slices"
)

// doomedGroup lives for one episode. Its data must go with the next erasure of another group.
const doomedGroup = "doomed"

// rebuildingEpisodes may give the doomed group another shard, and leave the former one's log behind.
var rebuildingEpisodes = []string{"recovery", "failover"}

// createDoomedGroup gives a secret to a new group. The returned function deletes that group.
func (e *eraser) createDoomedGroup(during episode) (remove func()) {
	if e.speed == 0 || !slices.Contains(rebuildingEpisodes, during.name) {
		return func() {}
	}
	e.insist(fmt.Sprintf("group create %s --copies %d", doomedGroup, copiesPerGroup))
	e.putSchema(doomedGroup)
	value := rand.Text()
	e.execute(doomedGroup, writeRow, value)
	e.wantFound(doomedGroup, value)
	e.heal()

	return func() {
		e.insist("group delete " + doomedGroup + " --yes")
		e.heal()
		e.ofDeletedGroups = append(e.ofDeletedGroups, value)
	}
}
