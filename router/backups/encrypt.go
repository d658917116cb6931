package backups

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"filippo.io/age"

	"lockstep/txlog/system"
)

// maxKeyBytes limits a key file, which has one key per line.
const maxKeyBytes = 1 << 20

// magic starts every encrypted file.
const magic = "age-encryption.org/"

// MagicBytes is how much of a file Encrypted needs.
const MagicBytes = len(magic)

// Encrypted reports whether these are the first bytes of an encrypted file.
func Encrypted(head []byte) bool { return string(head) == magic }

// NewKey generates a secret identity and its public recipient.
func NewKey() (identity, recipient string, err error) {
	//lint:ignore SA1019 age before 1.3 can't read the newer kind of key, whose public half is also very long
	id, err := age.GenerateX25519Identity()
	if err != nil {
		return "", "", fmt.Errorf("make a key: %w", err)
	}
	return id.String(), id.Recipient().String(), nil
}

// noRecipient stands in place of the keys where backups are unencrypted on purpose.
const noRecipient = "none"

// EndsEncryption reports whether the settings explicitly ask for unencrypted backups.
func (s *Store) EndsEncryption() bool { return slices.Contains(s.cfg.Recipients, noRecipient) }

// HasIdentity reports whether the store has a secret key for reading.
func (s *Store) HasIdentity() bool { return len(s.keys) > 0 }

// Recipients returns a fingerprint of the set of public keys. It is empty if there are none.
func (s *Store) Recipients() string {
	if !s.Encrypts() {
		return ""
	}
	var keys []string
	for _, to := range s.to {
		keys = append(keys, fmt.Sprint(to)) // the key without the comments that a setting may have
	}
	slices.Sort(keys)
	sum := sha256.Sum256([]byte(strings.Join(slices.Compact(keys), "\n")))
	return hex.EncodeToString(sum[:8])
}

// Seal encrypts content if the store has recipients.
func (s *Store) Seal(content []byte) ([]byte, error) {
	if !s.Encrypts() {
		return content, nil
	}
	var b bytes.Buffer
	out, err := sealed(&b, s.to)
	if err == nil {
		_, err = out.Write(content)
		err = errors.Join(err, out.Close())
	}
	if err != nil {
		return nil, fmt.Errorf("encrypt the backup: %w", err)
	}
	return b.Bytes(), nil
}

// recipientsOf parses public keys. Errors never quote a key, because it may be a secret one.
func recipientsOf(keys []string) (out []age.Recipient, err error) {
	if slices.Equal(keys, []string{noRecipient}) {
		return nil, nil
	}
	for i, key := range keys {
		if key == noRecipient {
			return nil, errors.New("the recipient none ends the encryption of backups, and must stand alone: give either none or public keys")
		}
		if strings.HasPrefix(strings.ToUpper(key), "AGE-SECRET-KEY-") {
			return nil, fmt.Errorf("key %d for backups is a secret one: give the public one that belongs to it, which begins with age1, and keep the secret one away from the nodes", i+1)
		}
		//lint:ignore SA1019 existing keys are X25519, and must keep working
		list, err := age.ParseRecipients(strings.NewReader(key))
		if err != nil || len(list) != 1 {
			return nil, fmt.Errorf("key %d for backups is not an age public key: such a key begins with age1, and lockstep backup key makes one", i+1)
		}
		out = append(out, list[0])
	}
	if len(out) > 0 {
		if _, err := age.Encrypt(io.Discard, out...); err != nil {
			return nil, fmt.Errorf("the public keys for backups can't be combined: give either keys that begin with age1pq, or others: %w", err)
		}
	}
	return out, nil
}

// identitiesOf reads a file of secret keys. An empty name gives no keys.
func identitiesOf(name string) ([]age.Identity, error) {
	if name == "" {
		return nil, nil
	}
	f, err := os.Open(name)
	if err != nil {
		return nil, fmt.Errorf("read the key of backups: %w", err)
	}
	defer f.Close()
	list, err := age.ParseIdentities(system.NewLineReader(io.LimitReader(f, maxKeyBytes)))
	if err != nil { // a comment may be in any encoding
		list, err = age.ParseIdentities(io.NewSectionReader(f, 0, maxKeyBytes))
	}
	if err != nil { // the error may quote a secret
		return nil, fmt.Errorf("%s holds no secret key of age: a line that begins with AGE-SECRET-KEY-, as lockstep backup key makes it", name)
	}
	return list, nil
}

// sealed returns a writer that encrypts to the recipients, if there are any.
func sealed(w io.Writer, to []age.Recipient) (io.WriteCloser, error) {
	if len(to) == 0 {
		return plain{w}, nil
	}
	return age.Encrypt(w, to...)
}

type plain struct{ io.Writer }

func (plain) Close() error { return nil }

var (
	errNoKey    = errors.New("it is encrypted: give the file with its key (--identity; on a node backup.identity)")
	errOtherKey = errors.New("it is encrypted for another key than the one that was given")
)

// NeedsKey reports whether reading failed because the file's key wasn't given.
func NeedsKey(err error) bool { return errors.Is(err, errNoKey) || errors.Is(err, errOtherKey) }

// unsealed returns a reader that decrypts r if it is encrypted.
func unsealed(r io.Reader, keys []age.Identity) (io.Reader, error) {
	in := bufio.NewReaderSize(r, 1<<16)
	if head, _ := in.Peek(MagicBytes); !Encrypted(head) {
		return in, nil // the caller will see any read error
	}
	if len(keys) == 0 {
		return nil, errNoKey
	}
	out, err := age.Decrypt(in, keys...)
	if _, ok := errors.AsType[*age.NoIdentityMatchError](err); ok {
		return nil, errOtherKey
	}
	return out, err
}
