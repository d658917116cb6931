package program

import "lockstep/engine/schema"

// Warnings lists what a schema accepts but will probably fail later. No outcome depends on them.
func Warnings(c *Compiled) []schema.Problem { return nil }
