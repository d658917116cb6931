package lang

// Claim is a formula over opaque conditions, such as "x is null". It says what is known at a place
// in a program. The zero Claim is true. Only warnings depend on claims.
type Claim struct {
	atom    string
	both    *[2]Claim
	negated bool
}

// Not returns the opposite claim.
func (c Claim) Not() Claim {
	c.negated = !c.negated
	return c
}

// And claims that both are true.
func (c Claim) And(d Claim) Claim { return Claim{both: &[2]Claim{c, d}} }

// Or claims that at least one is true.
func (c Claim) Or(d Claim) Claim { return c.Not().And(d.Not()).Not() }

// choose is c ? yes : no.
func (c Claim) choose(yes, no Claim) Claim { return c.And(yes).Or(c.Not().And(no)) }

func (c Claim) same(d Claim) Claim { return c.choose(d, d.Not()) }

// maxClaimSteps limits one search, which can take exponential time, to about 0.2 ms.
const maxClaimSteps = 10_000

// possible reports whether it finds conditions under which the claim is true.
func (c Claim) possible() bool {
	s := search{assumed: map[string]bool{"": true}}
	return s.satisfy(c, func() bool { return true })
}

type search struct {
	assumed map[string]bool
	steps   int
}

// satisfy tries the ways to make a claim true, until rest succeeds too. It begins with the right
// side, which has the latest knowledge.
func (s *search) satisfy(c Claim, rest func() bool) bool {
	switch s.steps++; {
	case s.steps > maxClaimSteps:
		return false
	case c.both != nil && c.negated:
		return s.satisfy(c.both[1].Not(), rest) || s.satisfy(c.both[0].Not(), rest)
	case c.both != nil:
		return s.satisfy(c.both[1], func() bool { return s.satisfy(c.both[0], rest) })
	}
	if is, ok := s.assumed[c.atom]; ok {
		return is != c.negated && rest()
	}
	s.assumed[c.atom] = !c.negated
	defer delete(s.assumed, c.atom)
	return rest()
}
