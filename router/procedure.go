package router

import (
	"github.com/go-json-experiment/json/jsontext"

	"lockstep/engine/value"
	"lockstep/router/api"
)

// callProcedure turns the call of a procedure into the transaction that it stands for.
// So both forms share their ids, and nodes of earlier versions can serve it.
func (s *Server) callProcedure(rq *Request) *api.Problem {
	if rq.HasLines() {
		return &api.Problem{Code: "malformed", Detail: "Content-Type: this path takes one JSON object; send a stream to /v1/groups/" + rq.Group + "/transactions"}
	}
	var params jsontext.Value // exactly one value, so that the body can't add fields to the document
	if p := rq.Decode(&params); p != nil {
		return p
	}
	if params.Kind() != '{' {
		return &api.Problem{Code: "malformed", Detail: `the body has the procedure's params: write an object, such as {"amount": 5}`}
	}
	doc := value.AppendJSONString(append(rq.body.b[:0], `{"procedure":`...), rq.Arg)
	rq.body.b = append(append(append(doc, `,"params":`...), params...), '}')
	if len(rq.body.b) > rq.sizeLimit(MaxDocumentBytes) {
		return s.tooLarge(rq, "the transaction", MaxDocumentBytes)
	}
	rq.route, rq.method, rq.Arg = s.transactions, s.transactions.method(POST), ""
	rq.HTTP.URI().SetPath("/v1/groups/" + rq.Group + "/transactions") // in case it is forwarded
	return rq.AtReplica(s.transact)
}
