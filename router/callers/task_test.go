package callers

import (
	"errors"
	"strings"
	"testing"
	"time"

	"lockstep/engine/access"
)

func TestTaskTokens(t *testing.T) {
	signer, mailer := SignerOf("node-1", [SeedBytes]byte{1}), Task{Name: "mailer", Group: "shop", Role: access.Writer, Created: 5}
	directory := func(change func(*Task)) *Directory {
		d, task := NewDirectory(true, []Token{{ID: "1", Name: "root", Grants: []Grant{{access.Admin, access.All}}}}, nil), mailer
		change(&task)
		d.SetTasks([]Task{task}, Keys{signer.ID: signer.Public})
		return d
	}
	d, secret := directory(func(*Task) {}), signer.Sign(mailer.Holder(7))

	got, err := d.Identify(secret, time.Time{})
	if err != nil || got.Name != "task:mailer" || got.Epoch != 7 || !got.May(Work, "shop") || got.May(View, "bank") {
		t.Fatalf("identified %+v, %v", got, err)
	}
	if forwarded := d.Find(got.Who()); forwarded == nil || forwarded.Who() != got.Who() {
		t.Errorf("another node sees %+v", forwarded)
	}
	if shop, bank := d.Table("shop"), d.Table("bank"); shop.Lacks(got.Who()) || !bank.Lacks(got.Who()) {
		t.Errorf("the access tables are %+v and %+v", shop, bank)
	}

	_, signature, _ := strings.Cut(secret, ".")
	nextEpoch, _, _ := strings.Cut(signer.Sign(mailer.Holder(8)), ".")
	session := signer.Sign(d.ByID("1").InSession(access.Session{ExpiresMillis: 2000}))
	for name, c := range map[string]struct {
		d      *Directory
		secret string
		want   error
	}{
		"a namesake":           {directory(func(t *Task) { t.Created++ }), secret, ErrTaskGone},
		"another role":         {directory(func(t *Task) { t.Role = access.Reader }), secret, ErrTaskGone},
		"another group":        {directory(func(t *Task) { t.Group = "fork" }), secret, ErrTaskGone},
		"another epoch":        {d, nextEpoch + "." + signature, ErrUnknown},
		"another cluster":      {d, SignerOf(signer.ID, [SeedBytes]byte{2}).Sign(mailer.Holder(7)), ErrUnknown},
		"a removed node":       {d, SignerOf("node-2", [SeedBytes]byte{1}).Sign(mailer.Holder(7)), ErrTaskGone},
		"a session":            {d, session, ErrSessionKey},
		"a session in its use": {d, strings.Replace(session, sessionPrefix, taskPrefix, 1), ErrTaskGone},
	} {
		if got, err := c.d.Identify(c.secret, time.Time{}); got != nil || !errors.Is(err, c.want) {
			t.Errorf("%s: got %+v, %v, want %v", name, got, err, c.want)
		}
	}
}

func TestTasksWithLongNamesAreDifferentCallers(t *testing.T) {
	long := strings.Repeat("a", 62)
	a, b := Task{Name: long + "a"}.Holder(1).Name, Task{Name: long + "b"}.Holder(1).Name
	if a == b || len(a) > access.MaxNameBytes || access.IsName(a) {
		t.Errorf("the names are %s and %s", a, b)
	}
}
