package topic

import (
	"maps"
	"slices"

	"lockstep/engine/record"
)

// storable is anything that is stored. One method lists its fields for both directions.
type storable interface{ fields(*record.Codec) }

func encode(r storable) []byte {
	c := record.Codec{Buf: make([]byte, 0, 64)}
	r.fields(&c)
	return c.Buf
}

// decode fills r. Its byte slices refer to src.
func decode(src []byte, r storable) bool { return record.Decode(src, record.Unsigned, r.fields) }

// names is a stored list of strings.
type names []string

func (n *names) fields(c *record.Codec) {
	record.List(c, (*[]string)(n), func(s *string, c *record.Codec) { record.Texts(c, s) })
}

// number is a stored number.
type number uint64

func (n *number) fields(c *record.Codec) { record.Numbers(c, n) }

func (m *Message) fields(c *record.Codec) {
	record.Numbers(c, &m.Offset, &m.Revision)
	record.Numbers(c, &m.TimeMillis)
	m.content(c)
}

// content lists the fields in which the messages of one append differ.
func (m *Message) content(c *record.Codec) {
	record.Texts(c, &m.ID, &m.Key)
	record.Texts(c, &m.Value)
	record.Numbers(c, &m.DelayMillis)
	letter, ownID := m.Dead != nil, m.Dead != nil && m.Dead.ID != ""
	if record.Flags(c, &letter, &ownID); !letter {
		return
	}
	if c.Reading() {
		m.Dead = new(Dead)
	}
	if m.Dead.fields(c); ownID {
		record.Texts(c, &m.Dead.ID)
	}
}

func (d *Dead) fields(c *record.Codec) {
	record.Texts(c, &d.Topic, &d.Consumer, &d.Reason)
	record.Numbers(c, &d.Offset)
	record.Numbers(c, &d.Attempts)
}

func (cfg *Config) fields(c *record.Codec) {
	record.Texts(c, &cfg.Mode, &cfg.DeadLetters, &cfg.Filter)
	record.Numbers(c, &cfg.LeaseMillis)
	record.Numbers(c, &cfg.Attempts)
	record.Optional(c, &cfg.Push, (*Push).fields)
}

func (p *Push) fields(c *record.Codec) {
	record.Texts(c, &p.URL, &p.Secret)
	headers := names(slices.Sorted(maps.Keys(p.Headers)))
	if headers.fields(c); c.Reading() && len(headers) > 0 {
		p.Headers = map[string]string{}
	}
	for _, name := range headers {
		text := p.Headers[name]
		if record.Texts(c, &text); c.Reading() {
			p.Headers[name] = text
		}
	}
}
