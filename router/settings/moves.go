package settings

import (
	"fmt"
	"time"
)

// The settings of automatic moves. They need format 9.
const (
	KeyMoves     = "moves"
	KeyHealAfter = "heal_after"
)

// Values of moves.
const (
	// MovesManual: only an operator moves copies.
	MovesManual = "manual"
	// MovesHeal: a copy on a silent node is replaced.
	MovesHeal = "heal"
	// MovesBalance: healthy copies also move, if the policies prefer another node.
	MovesBalance = "balance"
)

const (
	// defaultHealAfter outlasts the restart of a machine.
	defaultHealAfter = 10 * time.Minute
	// A replacement copies the whole group, so a few missed heartbeats must not cause one.
	minHealAfter = time.Second
	maxHealAfter = 31 * 24 * time.Hour
)

// WithoutMoves returns settings whose JSON has only the keys that format 8 knows.
func (s Settings) WithoutMoves() Settings {
	s.Moves, s.HealAfter = "", 0
	return s
}

func movesBesideWitnesses(moves string) string {
	return fmt.Sprintf("moves=%s can't be combined with last_copy=serve, because a witness would take the free node: "+
		"set moves=manual or last_copy=stop", moves)
}
