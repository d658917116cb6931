package backups

import (
	"os"
	"path/filepath"
	"testing"

	"filippo.io/age"
)

func TestAKeyMayHaveACommentInLatin1(t *testing.T) {
	//lint:ignore SA1019 users have such keys
	key, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	name := filepath.Join(t.TempDir(), "backup.key")
	if err := os.WriteFile(name, []byte("# Z\xfcrich\n"+key.String()+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if list, err := identitiesOf(name); err != nil || len(list) != 1 {
		t.Errorf("got %d keys, %v", len(list), err)
	}
}
