package topic

import (
	"regexp"
	"strconv"
	"strings"

	"lockstep/engine/access"
	"lockstep/engine/record"
)

// Ids belong to their sender, so that nobody's message is taken for a retry of somebody else's. But workers
// and webhooks tell messages apart by their ids alone. So only the first sender's message keeps an id as it is.

// Sender is the caller of an append. The zero value shares its ids with all callers, as formats before 9 do.
type Sender struct {
	Name   string
	Claims string // see access.User.ClaimsDigest
}

// idUse records that a message has an id.
type idUse struct {
	offset  uint64
	by      Sender
	content string // from contentOf; empty before format 10
}

func (u *idUse) fields(c *record.Codec) {
	record.Numbers(c, &u.offset)
	if u.by.Name != "" || u.content != "" || c.More() {
		record.Texts(c, &u.by.Name, &u.by.Claims)
	}
	if u.content != "" || c.More() {
		record.Texts(c, &u.content)
	}
}

// laterName is the name under which an id is stored if another sender had it first. No id begins like it, because ids are UTF-8.
func (s Sender) laterName(id string) string { return "\xff" + s.Name + "\x00" + id }

// findID returns the name under which the sender's id is stored, or would be.
func (l *log) findID(id string) (name string, use idUse, used bool) {
	sender := l.tx.Sender
	if sender.Name == "" {
		used = l.tx.get(subkey(l.state, keyID, id), &use)
		return id, idUse{content: use.content}, used // claims don't count without a caller
	}
	later := sender.laterName(id) // it outlasts the first sender's record
	if l.tx.get(subkey(l.state, keyID, later), &use) {
		return later, use, true
	}
	used = l.tx.get(subkey(l.state, keyID, id), &use)
	if use.by.Name != "" && use.by.Name != sender.Name {
		return later, idUse{}, false
	}
	return id, use, used
}

// claimID stores the id of a message that gets an offset, and returns the stored name. That is empty for a duplicate.
func (l *log) claimID(m *Message, offset uint64) (name string, err error) {
	name, earlier, used := l.findID(m.ID)
	if access.ClaimsDiffer(earlier.by.Claims, l.tx.Sender.Claims) {
		return "", access.OtherClaims("the message id " + quote(m.ID))
	}
	use := idUse{offset: offset, by: l.tx.Sender}
	if l.tx.Safe {
		use.content = l.contentOf(m)
	}
	if used && earlier.content != "" && earlier.content != use.content {
		return "", otherMessage(m.ID)
	}
	if used {
		return "", nil
	}
	if err := l.markUsed(m.ID); err != nil {
		return "", err
	}
	l.tx.put(subkey(l.state, keyID, name), &use)
	if name != m.ID || l.mayBeGenerated(m.ID) {
		m.ID = l.distinctID(m.ID, offset)
	}
	return name, nil
}

// position finds the end of an id that named or distinctID has made, with the topic's number.
var position = regexp.MustCompile(`(^|~)\d+-(\d+)-\d+$`)

// mayBeGenerated reports whether this topic could give a sender's id to another message. Programs that
// relay another group's messages keep their plain ids, so only a user's count.
func (l *log) mayBeGenerated(id string) bool {
	sender := l.tx.Sender
	if sender.Name == "" || sender.Claims == "" && !strings.Contains(id, "~") {
		return false
	}
	found := position.FindStringSubmatch(id)
	return found != nil && found[2] == strconv.FormatUint(uint64(l.ID), 10)
}

// distinctID extends an id by the one that its message would have without it. It replaces an id that is too long for that.
func (l *log) distinctID(id string, offset uint64) string {
	unique := l.named(Message{Revision: l.tx.Revision, Offset: offset}).ID
	if both := id + "~" + unique; len(both) <= MaxIDBytes {
		return both
	}
	return unique
}

// rememberIDs lists ids by age, so that a sweep can delete them. stored has a name for each of the next messages, or "".
func (l *log) rememberIDs(stored []string) {
	var ids names
	for i, name := range stored {
		if name != "" {
			ids = append(ids, name)
		}
		if len(ids) == recordMessages || len(ids) > 0 && i == len(stored)-1 {
			l.ids.add(place{l.idClock(), l.next + uint64(i)}, &ids)
			ids = ids[:0]
		}
	}
}

// idClock also counts the time in which the group was quiet. Leases don't, because that may have been an outage.
func (l *log) idClock() int64 { return l.tx.ClockMillis + l.tx.TickedMillis }
