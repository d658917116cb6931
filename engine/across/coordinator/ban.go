package coordinator

import (
	"slices"

	"lockstep/engine/program"
	"lockstep/engine/record"
	"lockstep/engine/value"
)

// BanFormat is the first format with Ban.
const BanFormat = 9

// Ban shuts out what another group was before its recovery. Its former majority may still run, and whatever
// that commits is lost. So a group with a ban neither prepares for it nor commits with it.
type Ban struct {
	Group Group
	// Incarnation is the first one that may coordinate. 0 lifts the ban.
	Incarnation uint64
	// Revision is the last one that an earlier incarnation may have given to a part. No part up to it commits.
	Revision uint64
}

// Operation returns the request in the form for the log. It replaces the group's ban, but is refused if that is from a later incarnation.
func (b Ban) Operation() program.Typed {
	var c record.Codec
	b.fields(&c)
	return program.NewOperation(opBan, nil, value.OfBytes(string(c.Buf))).Own()
}

func (b *Ban) fields(c *record.Codec) {
	record.Texts(c, &b.Group.Name)
	record.Numbers(c, &b.Group.Shard, &b.Incarnation, &b.Revision)
}

// banList is what a group stores. It has at most one ban for each name.
type banList []Ban

func (l *banList) fields(c *record.Codec) { record.List(c, (*[]Ban)(l), (*Ban).fields) }

// Bans returns the group's bans.
func (rd Reader) Bans() ([]Ban, error) {
	raw, err := rd.State.Get([]byte{rd.Space, keyBans})
	if raw == nil {
		return nil, err
	}
	var bans banList
	if !record.Decode(raw, record.Unsigned, bans.fields) {
		return nil, ErrCorrupt
	}
	return bans, nil
}

func (c *Coordinator) ban(request []byte) error {
	var b Ban
	if !record.Decode(request, record.Unsigned, b.fields) {
		return refuse(program.CodeInvalid)
	}
	isLater := func(old Ban) bool { return old.Group == b.Group && old.Incarnation > b.Incarnation }
	if b.Incarnation > 0 && slices.ContainsFunc(c.bans, isLater) {
		return refuse(CodeStale) // the sender is banned itself
	}
	bans := slices.DeleteFunc(c.bans, func(old Ban) bool { return old.Group.Name == b.Group.Name })
	if b.Incarnation > 0 {
		bans = append(bans, b)
	}
	c.setBans(bans)
	return nil
}

func (c *Coordinator) setBans(bans banList) {
	var stored record.Codec
	if len(bans) > 0 {
		bans.fields(&stored)
	}
	c.bans = bans
	c.host.Set([]byte{c.reader.Space, keyBans}, stored.Buf)
}

// IsBanned reports whether the note of a prepare is from a banned incarnation of its coordinating group.
func (c *Coordinator) IsBanned(note []byte) bool {
	if len(c.bans) == 0 {
		return false
	}
	r, err := Decode(note)
	if err != nil {
		return false
	}
	return slices.ContainsFunc(c.bans, func(b Ban) bool {
		return b.Group == r.Coordinator && r.Incarnation < b.Incarnation
	})
}

// hasBannedPart reports whether a banned incarnation may have prepared one of an attempt's parts.
func (c *Coordinator) hasBannedPart(r *Record) bool {
	for _, b := range c.bans {
		isBanned := func(p Part) bool { return p.Group == b.Group && p.PreparedAt <= b.Revision }
		if slices.ContainsFunc(r.Parts, isBanned) {
			return true
		}
	}
	return false
}
