package auth

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"lockstep/engine/access"
	"lockstep/router/callers"
	"lockstep/router/node/datadir"
)

// recoveryFile holds, in the data folder, a token by which this node takes its owner for
// an admin: whoever may read the folder can do everything with it anyway. It is another
// one after each start, and no other node takes it.
const recoveryFile = "recovery.token"

// ownerToken is the caller that the token of recoveryFile stands for.
type ownerToken struct {
	hash  string
	token callers.Token
}

// start tells whether callers had to be known when this node last ran, and writes
// the file of its own token.
func (au *Authority) start() error {
	switch _, err := os.Stat(filepath.Join(au.Dir.Path, guardedFile)); {
	case err == nil:
		au.guarded.Store(true)
	case !errors.Is(err, os.ErrNotExist):
		return fmt.Errorf("look whether callers have to be known: %w", err)
	}
	secret, id, hash := callers.NewSecret()
	path := filepath.Join(au.Dir.Path, recoveryFile)
	_ = os.Remove(path) // so that the new one is readable by the owner alone, whatever it was
	if err := os.WriteFile(path, []byte(secret+"\n"), 0o600); err != nil {
		return fmt.Errorf("write the token for recoveries: %w", err)
	}
	au.recovery = ownerToken{hash: hash, token: callers.Token{
		ID: id, Name: "owner." + au.Self.Config.Name, Hash: hash, Grants: []callers.Grant{{Role: access.Admin, Group: access.All}}, Made: au.Self.Clock.Now().UTC(),
	}}
	return nil
}

// Directory is who may do what, as this node has read it; nil until it has. The catalog is
// read from its beginning, where nobody has to be known: what counts is where it names this
// node, for that is no older than the node is. And once callers had to be known here, a
// catalog that says otherwise after a start may be old, as where a damaged copy is built
// anew: CatchUp settles that.
func (au *Authority) Directory() *callers.Directory {
	cat := au.Catalog.Current()
	if !au.informed.Load() {
		if _, entered := cat.Node(au.Self.ID); !entered && !au.Dir.Identity.First || au.guarded.Load() && !cat.Directory().On {
			return nil
		}
		au.informed.Store(true)
	}
	return cat.Directory()
}

// guardedFile is in the data folder as long as callers have to be known.
const guardedFile = "callers.known"

// RememberSetting remembers over a start whether callers have to be known. Current tells that
// the catalog has all that was acknowledged when it was asked for. n.reading is held.
func (au *Authority) RememberSetting(current bool) {
	on := au.Catalog.Current().Directory().On
	if on == au.guarded.Load() || !on && !current && !au.informed.Load() {
		return
	}
	path := filepath.Join(au.Dir.Path, guardedFile)
	var err error
	if on {
		err = errors.Join(os.WriteFile(path, nil, 0o600), datadir.SyncDir(au.Dir.Path))
	} else if err = os.Remove(path); errors.Is(err, os.ErrNotExist) {
		err = nil
	}
	if err != nil {
		au.Self.Log.Warn("that callers have to be known, or no longer, can't be remembered for the next start", "error", err)
		return // tried again when the catalog is next read
	}
	au.guarded.Store(on)
}

// Identify finds who presents a token.
func (au *Authority) Identify(token string) (*callers.Token, error) {
	if callers.IDOf(token) == au.recovery.token.ID && callers.Matches(token, au.recovery.hash) {
		return &au.recovery.token, nil
	}
	return au.Directory().Identify(token, au.Self.Clock.Now())
}
