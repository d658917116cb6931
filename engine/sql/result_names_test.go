package sql

import (
	"strings"
	"testing"
)

const imported = `# ordered
tables:
  customers:
    key: [customer_id]
    columns:
      name: {type: string, sql_name: Name}
      customer_id: {type: int, sql_name: CustomerID}
      city: {type: string}
  visits:
    key: [rowid]
    columns:
      rowid: {type: int, sequence: true, sql_hidden: true}
      page: {type: string}
      seconds: {type: int}`

func TestResultsHaveTheDeclaredNames(t *testing.T) {
	g := newGroup(t, imported)
	g.wantIn(g.write("execute", "insert into customers values ('Ann', 1, 'Oslo') returning *"), "Name", "CustomerID")
	g.wantIn(g.write("execute", "update customers set city = 'Rome' returning customerid, name as who"), "CustomerID", "who")
	for text, want := range map[string]string{
		"select * from customers":                                     "Name CustomerID city",
		"select customerid, NAME from Customers":                      "CustomerID Name",
		"select name as name, customer_id from customers":             "name customer_id",
		"select customer_id, c.*, customer_id from customers c":       "customer_id Name CustomerID city customer_id",
		"select * from (select * from customers)":                     "Name CustomerID city",
		"select * from (select name as name, city from customers)":    "name city",
		"select name, count(*) as n from customers group by name":     "Name n",
		"select name from customers union select page from visits":    "Name",
		"select upper(name), max(CustomerID) from customers":          "upper(name) max(CustomerID)",
		"select * from customers join (select 1 as id) on id = 1":     "Name CustomerID city id",
		"select * from visits":                                        "page seconds",
		"select rowid, * from visits where rowid = 1 or seconds = 10": "rowid page seconds",
	} {
		for range 2 { // the second run finds the statement prepared
			_, columns, err := g.query(&Request{Text: text}, Options{})
			var names []string
			for _, c := range columns {
				names = append(names, c.Name)
			}
			if got := strings.Join(names, " "); got != want {
				t.Errorf("%s has the columns %s, %v; want %s", text, got, err, want)
			}
		}
	}
}

func TestAHiddenKeyIsLeftToItsSequence(t *testing.T) {
	g := newGroup(t, imported)
	g.wantIn(g.write("execute", "insert into visits values ('home', 3) returning *"), `["home",3]`)
	g.write("execute", "insert into visits select * from visits")
	g.wantIn(g.answer("sql", "select rowid, * from visits"), `[1,"home",3] [2,"home",3]`)
	g.wantIn(g.answer("sql", "select count(*) from (select distinct * from visits)"), "[1]")
	g.wantIn(g.answer("sql", "select count(*) from visits a natural join visits b"), "[4]")
	g.wantIn(g.answer("sql", "select page, count(*), max(rowid) from visits group by page"), `["home",2,2]`)
}
