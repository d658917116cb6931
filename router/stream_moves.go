package router

import (
	"errors"

	"lockstep/router/api"
)

// errMoved says that the local replica has come, gone or been replaced.
var errMoved = errors.New("the group has moved")

// nextLine reads a line. A stream may outlast its replica, which then refuses every line, so this looks
// the group up again. After errMoved, the line comes once more, when the earlier ones are answered.
// An *api.Problem says that the group is gone.
func (st *stream) nextLine() ([]byte, error) {
	line, err := st.lines.next(st.rq.sizeLimit(MaxDocumentBytes))
	if err != nil || st.rq.Forwarded { // the forwarding node chooses again for each batch
		return line, err
	}
	switch f, p := st.srv.find(st.rq.Group); {
	case p != nil:
		return nil, p
	case f != st.group:
		st.submit()
		st.group, st.moved, st.lines.unread = f, true, line
		return nil, errMoved
	}
	return line, nil
}

// checkShard keeps a stream from following its group's name to other data.
func (st *stream) checkShard() *api.Problem {
	if now := st.srv.shard(st.rq.Group); now == st.shard || now == 0 { // nextLine reports a deleted group
		return nil
	}
	return &api.Problem{Code: "unavailable", Group: st.rq.Group, Detail: "the group was recovered, restored or recreated since the stream began, and may lack its earlier lines"}
}

func (s *Server) shard(group string) uint64 {
	if s.cfg.Shard == nil {
		return 0
	}
	return s.cfg.Shard(group)
}
