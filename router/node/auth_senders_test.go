package node_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"lockstep/router/node"
)

const (
	cardSchema = `
tables: {cards: {key: [id], columns: {id: {type: int}, owner: {type: string}}}}
topics: {news: {}}
procedures:
  add: {params: {id: int, owner: string}, steps: [{insert: {table: cards, row: {id: params.id, owner: params.owner}}}], return: "'secret'"}
  report: {steps: [{require: {expr: "'writer' in caller.roles", code: no_writer}}], return: "'secret'"}
`
	cardTransactions = "/v1/groups/cards/transactions"
	withheldUnknown  = `"code":"forbidden","outcome":"unknown"`
)

func addCard(id int, owner string) string {
	return fmt.Sprintf(`{"id": "card-%d", "procedure": "add", "params": {"id": %[1]d, "owner": %q}}`, id, owner)
}

// createCards creates the group cards with roles that add all cards, the caller's own, or none.
func (m *member) createCards() {
	m.must("POST", "/v1/groups", `{"name": "cards", "nodes": ["n1"]}`)
	m.must("PUT", "/v1/groups/cards/schema", cardSchema)
	m.must("PUT", "/v1/roles/clerk", `{"role": "clerk", "group": "cards", "call": ["add", "report"]}`)
	m.must("PUT", "/v1/roles/own", `{"role": "own", "group": "cards", "call": [{"procedure": "add", "rows": {"cards": "row.owner == caller.name"}}]}`)
	m.must("PUT", "/v1/roles/pictures", `{"role": "pictures", "group": "cards", "files": {"read": ["pictures/"]}}`)
}

func TestAnAdminLooksUpTheOutcomesOfOthers(t *testing.T) {
	inBothFormats(t, 2, func(t *testing.T, all []*member, _ bool) {
		m := all[1] // it has no copies, so it forwards
		m.createCards()
		m.must("POST", "/v1/groups", `{"name": "other", "nodes": ["n1"]}`)
		m.must("PUT", "/v1/groups/other/schema", cardSchema)
		token, shop := m.grant("", "root", "admin"), m.expecter(m.grant("", "shop", "writer"))
		root, local, writer := m.expecter(token), m.expecter(m.grant("", "local", "admin@cards")), m.expecter(m.grant("", "eve", "writer"))
		root("PUT", "/v1/auth", `{"enabled": true}`, 200)
		shop("POST", cardTransactions, addCard(1, "bob"), 200)
		const card = cardTransactions + "/card-1"
		local("GET", card, "", 404)
		local("GET", card+"/owners/shop", "", 200, "secret")
		all[0].expecter(token)("GET", card+"/owners/shop", "", 200, "secret")
		writer("GET", card+"/owners/shop", "", 403)
		writer("GET", card+"/owners/nobody", "", 403)
		m.expecter(m.session(token, `{"role": "writer"}`))("GET", card+"/owners/shop", "", 403)

		part := `{"group": %q, "procedure": "add", "params": {"id": 2, "owner": "bob"}}`
		shop("POST", cardTransactions, `{"id": "both", "parts": [`+fmt.Sprintf(part, "cards")+", "+fmt.Sprintf(part, "other")+"]}", 200)
		root("GET", cardTransactions+"/both/owners/shop", "", 200, "secret")
		local("GET", cardTransactions+"/both/owners/shop", "", 404, "no outcome is recorded")
	})
}

func TestASessionSeesOnlyWhatItsRoleCouldHaveSent(t *testing.T) {
	inBothFormats(t, 1, func(t *testing.T, all []*member, guarded bool) {
		m := all[0]
		m.createCards()
		m.must("POST", cardTransactions, addCard(1, "early"))
		root, shop, till := m.grant("", "root", "admin"), m.grant("", "shop", "writer"), m.grant("", "till", "clerk")
		owner, stranger := m.expecter(m.grant("", "ann", "own")), m.expecter(m.grant("", "eve", "writer@other"))
		m.expecter(root)("PUT", "/v1/auth", `{"enabled": true}`, 200)
		in := func(role string) string { return m.session(shop, `{"role": "`+role+`"}`) }
		server, pictures, own := m.expecter(shop), m.expecter(in("pictures")), m.expecter(in("own"))

		server("POST", cardTransactions, addCard(2, "bob"), 200, "secret")
		pictures("GET", cardTransactions+"/card-2", "", 404, "unknown_transaction")
		pictures("POST", cardTransactions, addCard(2, "bob"), 403, withheldUnknown)
		own("POST", cardTransactions, addCard(2, "bob"), 403, `"outcome":"applied"`)
		if line := m.asWith(in("pictures"), cardTransactions, linesBody, addCard(2, "bob")); !strings.Contains(line, withheldUnknown) {
			t.Errorf("in a stream: %s", line)
		}
		lines := `{"transaction": ` + addCard(2, "bob") + "}\n" + `{"transaction": ` + addCard(9, "bob") + "}"
		if text := m.asWith(in("pictures"), "/v1/groups/cards/batch", linesBody, lines); !strings.Contains(text, withheldUnknown) || strings.Count(text, `"code":"forbidden"`) != 2 {
			t.Errorf("in a batch: %s", text)
		}
		m.expecter(in("clerk"))("POST", cardTransactions, addCard(2, "bob"), 200, "secret")
		m.expecter(in("writer"))("GET", cardTransactions+"/card-2", "", 200, "secret")
		m.expecter(in("reader"))("GET", "/v1/groups/cards/tables/cards/imports", "", 403, "can't import")

		const report = `{"id": "report", "procedure": "report"}` // its result depends on the caller's roles
		server("POST", cardTransactions, report, 200, "secret")
		m.expecter(in("clerk"))("POST", cardTransactions, report, 403, `"outcome":"applied"`)

		// A renewed session repeats what the earlier one has sent.
		m.expecter(in("clerk"))("POST", cardTransactions, addCard(3, "bob"), 200, "secret")
		m.expecter(in("clerk"))("POST", cardTransactions, addCard(3, "bob"), 200, "secret")
		own("POST", cardTransactions, addCard(4, "shop"), 200, "secret")
		server("GET", cardTransactions+"/card-4", "", 200, "secret")
		if renewed := m.expecter(in("own")); guarded {
			renewed("POST", cardTransactions, addCard(4, "shop"), 200, "secret")
			renewed("GET", cardTransactions+"/card-4", "", 200, "secret")
			renewed("GET", cardTransactions+"/card-3", "", 404)
		} else {
			renewed("POST", cardTransactions, addCard(4, "shop"), 403, `"outcome":"applied"`)
		}
		for range 2 {
			owner("POST", cardTransactions, addCard(5, "ann"), 200, "secret")
		}

		// The first card predates authentication.
		server("GET", cardTransactions+"/card-1", "", 200, "secret")
		m.expecter(till)("POST", cardTransactions, addCard(1, "early"), 200, "secret")
		m.expecter(till)("GET", cardTransactions+"/card-1", "", 404)
		owner("POST", cardTransactions, addCard(1, "early"), 403, `"outcome":"applied"`)
		stranger("GET", cardTransactions+"/card-1", "", 404)
		stranger("POST", cardTransactions, addCard(1, "early"), 403, withheldUnknown)

		// Operations have outcomes too.
		const news, key = "/v1/groups/cards/topics/news", "Idempotency-Key: first"
		m.asWith(shop, news, key, `{"value": 1}`)
		if answer := m.asWith(in("pictures"), news, key, `{"value": 1}`); !strings.Contains(answer, withheldUnknown) {
			t.Errorf("a repeated append: %s", answer)
		}

		// A caller's retry finds its outcome, although the schema now refuses the document.
		m.expecter(root)("PUT", "/v1/groups/cards/schema", strings.Replace(cardSchema, "  add:", "  create:", 1), 200)
		server("POST", cardTransactions, addCard(2, "bob"), 200, "secret")
		pictures("POST", cardTransactions, addCard(2, "bob"), 403, withheldUnknown)
	})
}

func holdCard(id int, owner string) string {
	return fmt.Sprintf(`{"id": "hold-%d", "hold": "5m", "parts": [{"group": "cards", "procedure": "add", "params": {"id": %[1]d, "owner": %q}}]}`, id, owner)
}

// The coordinator's node has no copy of the part's group.
func TestSlowASessionDecidesOnlyItsOwnHolds(t *testing.T) {
	inBothFormats(t, 2, func(t *testing.T, all []*member, _ bool) {
		m := all[1]
		m.createCards()
		m.must("POST", "/v1/groups", `{"name": "desk", "nodes": ["n2"]}`)
		m.must("PUT", "/v1/groups/desk/schema", cardSchema)
		m.must("PUT", "/v1/roles/anywhere", `{"role": "anywhere", "call": ["add"]}`)
		m.must("PUT", "/v1/roles/mine", `{"role": "mine", "call": [{"procedure": "add", "rows": {"cards": "row.owner == caller.name"}}]}`)
		const desk = "/v1/groups/desk/transactions"
		m.must("POST", desk, holdCard(1, "early"))
		root, shop := m.grant("", "root", "admin"), m.grant("", "shop", "writer")
		till := m.expecter(m.grant("", "till", "anywhere"))
		m.expecter(root)("PUT", "/v1/auth", `{"enabled": true}`, 200)
		in := func(role string) func(string, string, string, int, ...string) {
			return m.expecter(m.session(shop, `{"role": "`+role+`"}`))
		}
		server := m.expecter(shop)

		server("POST", desk, holdCard(2, "bob"), 202, "secret")
		for _, session := range []string{"reader", "mine"} {
			for _, id := range []string{"/hold-1", "/hold-2"} {
				in(session)("GET", desk+id, "", 404)
				in(session)("POST", desk+id+"/commit", "", 404)
				in(session)("POST", desk+id+"/abort", "", 404)
			}
			in(session)("POST", desk, holdCard(2, "bob"), 403, withheldUnknown)
		}
		in("anywhere")("POST", desk, holdCard(2, "bob"), 202, "secret")
		till("POST", desk, holdCard(1, "early"), 202, "secret")
		till("POST", desk+"/hold-1/abort", "", 404)
		in("writer")("POST", desk+"/hold-2/commit", "", 200, "committed")

		in("mine")("POST", desk, holdCard(3, "shop"), 202, "secret")
		in("mine")("POST", desk, holdCard(3, "shop"), 202, "secret")
		in("mine")("POST", desk+"/hold-3/commit", "", 200, "committed")
		in("mine")("GET", desk+"/hold-3", "", 200, "secret")
	})
}

func TestHoldsEndWithTheirCallerOrByAnOperator(t *testing.T) {
	inBothFormats(t, 1, func(t *testing.T, all []*member, _ bool) {
		m := all[0]
		m.createCards()
		const holds = "/v1/groups/cards/holds"
		m.must("POST", cardTransactions, holdCard(1, "early"))
		admin, operatorToken := m.expecter(m.grant("", "root", "admin")), m.grant("", "ops", "operator")
		operator := m.expecter(operatorToken)
		ann, bobsToken := m.expecter(m.grant("", "ann", "own")), m.grant("", "bob", "own")
		bob, bobAgain := m.expecter(bobsToken), m.expecter(m.grant("", "bob", "own"))
		admin("PUT", "/v1/auth", `{"enabled": true}`, 200)
		ann("POST", cardTransactions, holdCard(2, "ann"), 202)
		ann("POST", cardTransactions, holdCard(3, "ann"), 202)
		bob("POST", cardTransactions, holdCard(4, "bob"), 202)

		ann("GET", holds, "", 403, "operator")
		bob("POST", holds+"/hold-2/abort?owner=ann", "", 403, "operator")
		if _, list := m.as(operatorToken, "GET", holds, ""); strings.Count(list, `"prepared"`) != 4 || strings.Contains(list, "secret") {
			t.Errorf("the operator sees %s", list)
		}
		operator("GET", holds+"?limit=1&after=/hold-1", "", 200, `"id":"hold-2","owner":"ann"`, `"next":"ann/hold-2"`)
		operator("POST", holds+"/hold-2/abort?owner=bob", "", 404, "hold list")
		for range 2 {
			operator("POST", holds+"/hold-2/abort?owner=ann", "", 200, `"status":"aborted"`)
			operator("POST", holds+"/hold-1/abort", "", 200, `"status":"aborted"`)
		}
		ann("POST", cardTransactions+"/hold-2/commit", "", 409, "aborted_by_operator")
		awaits(t, "the audit log names the hold", func() bool {
			_, log := m.as(m.recoveryToken(), "GET", "/v1/audit", "")
			return strings.Contains(log, `"target":"ann/hold-2"`)
		})

		admin("DELETE", "/v1/auth/tokens/"+strings.Split(bobsToken, "_")[1], "", 200)
		admin("DELETE", "/v1/auth/tokens/ann", "", 200)
		awaits(t, "ann's hold ends", func() bool {
			_, list := m.as(operatorToken, "GET", holds, "")
			return !strings.Contains(list, "hold-3")
		})
		admin("POST", cardTransactions, addCard(3, "root"), 200)
		bobAgain("POST", cardTransactions+"/hold-4/commit", "", 200, "committed")
		operator("POST", holds+"/hold-4/abort?owner=bob", "", 409, "already_committed")
		m.expecter(m.grant(m.recoveryToken(), "ann", "own"))("POST", cardTransactions+"/hold-3/commit", "", 409, "caller_revoked")
	})
}

func (m *member) recoveryToken() string {
	secret, err := os.ReadFile(filepath.Join(m.cfg.Data, "recovery.token"))
	if err != nil {
		m.t.Fatal(err)
	}
	return strings.TrimSpace(string(secret))
}

// The answers are the same whether or not the schema has a name.
func TestStrangersLearnNothingOfASchema(t *testing.T) {
	t.Parallel()
	m := cluster(t, 1, 1)[0]
	m.createCards()
	root, eve := m.grant("", "root", "admin"), m.grant("", "eve", "writer@bank")
	m.expecter(root)("PUT", "/v1/auth", `{"enabled": true}`, 200)
	const cards = "/v1/groups/cards"
	existing := strings.NewReplacer("TABLE", "cards", "PROCEDURE", "add", "TOPIC", "news")
	guessed := strings.NewReplacer("TABLE", "card", "PROCEDURE", "ad", "TOPIC", "new")
	for _, request := range []string{
		`POST /transactions {"procedure": "PROCEDURE"}`,
		`POST /transactions {"id": "x", "procedure": "PROCEDURE", "params": {"id": 1, "owner": "o"}}`,
		`POST /transactions {"id": "ls-0000000000000001-1", "procedure": "PROCEDURE", "params": {"id": 1, "owner": "o"}}`,
		`POST /transactions {"steps": [{"insert": {"table": "TABLE", "row": {"x": 1}}}]}`,
		`POST /procedures/PROCEDURE {}`,
		`POST /query {"procedure": "PROCEDURE"}`,
		`POST /sql {"sql": "select x from TABLE"}`,
		`GET /tables?name=TABLE`,
		`GET /tables/TABLE/rows`,
		`GET /tables/TABLE/imports`,
		`GET /tables/TABLE/sequences`,
		`GET /changes?follow=false&tables=TABLE`,
		`GET /topics/TOPIC?follow=false`,
		`POST /topics/TOPIC {"value": 1}`,
		`PUT /topics/TOPIC/consumers/c {"filter": "x"}`,
		`POST /topics/TOPIC/consumers/c/receive {}`,
		`GET /schedules/PROCEDURE`,
		`GET /files/TABLE`,
	} {
		var answers []string
		for _, names := range []*strings.Replacer{existing, guessed} {
			words := append(strings.SplitN(names.Replace(request), " ", 3), "")
			_, answer := m.as(eve, words[0], cards+words[1], words[2])
			answers = append(answers, answer)
		}
		if answers[0] != answers[1] || !strings.Contains(answers[0], "no role in the group cards") {
			t.Errorf("%s: %q", request, answers)
		}
	}
	for _, answer := range []string{
		m.asWith(eve, cardTransactions, linesBody, `{"procedure": "ad"}`),
		m.asWith(eve, cards+"/batch", linesBody, `{"transaction": {"procedure": "ad"}}`),
		m.asWith(eve, cards+"/topics/new", "Idempotency-Key: k", `{"value": 1}`),
		m.asWith(eve, "/v1/groups/bank/transactions", "Idempotency-Key: k", `{"parts": [{"group": "cards", "procedure": "ad"}]}`),
	} {
		if !strings.Contains(answer, "no role in the group cards") || !strings.Contains(answer, "not_applied") {
			t.Errorf("got %s", answer)
		}
	}

	// A caller that has lost its role still learns what it has done.
	m.expecter(m.grant(root, "eve", "clerk"))("POST", cardTransactions, addCard(1, "eve"), 200)
	m.expecter(eve)("POST", cardTransactions, addCard(1, "eve"), 200, "secret")
}

// A hold ends with its caller's last token, but outlasts the session that has sent it.
func TestAHoldEndsWhenItsTokenExpires(t *testing.T) {
	t.Parallel()
	var clock wrongClock
	m := cluster(t, 1, 0, func(cfg *node.Config) { node.SetClock(cfg, clock.now) })[0]
	m.createCards()
	var ann struct{ Token string }
	decode(t, m.must("POST", "/v1/auth/tokens", `{"name": "ann", "roles": ["own"], "expires": "2m"}`), &ann)
	root, bob := m.grant("", "root", "admin"), m.grant("", "bob", "own")
	m.expecter(root)("PUT", "/v1/auth", `{"enabled": true}`, 200)
	m.expecter(ann.Token)("POST", cardTransactions, holdCard(1, "ann"), 202)
	m.expecter(m.session(bob, `{"role": "own", "expires": "2m"}`))("POST", cardTransactions, holdCard(2, "bob"), 202)

	clock.off.Store(int64(3 * time.Minute)) // the holds last five
	awaits(t, "ann's hold ends", func() bool {
		status, list := m.as(root, "GET", "/v1/groups/cards/holds", "")
		return status == 200 && !strings.Contains(list, "hold-1")
	})
	m.expecter(root)("POST", cardTransactions, addCard(1, "root"), 200)
	m.expecter(m.grant(root, "ann", "own"))("POST", cardTransactions+"/hold-1/commit", "", 409, "caller_revoked")
	m.expecter(bob)("POST", cardTransactions+"/hold-2/commit", "", 200, "committed")
}
