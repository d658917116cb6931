package cert

import (
	"errors"
	"fmt"
	"os"

	"lockstep/txlog/outfile"
	"lockstep/txlog/system"
)

// Write writes a certificate and its key to two files. Only the owner can read the key. If over is
// set, existing files are replaced, each as a whole. Otherwise Write fails if one exists, and
// changes nothing.
func (p Pair) Write(certFile, keyFile string, over bool) error {
	if !over {
		for _, name := range []string{certFile, keyFile} {
			if _, err := os.Lstat(name); !errors.Is(err, os.ErrNotExist) {
				return fmt.Errorf("%s: %w", name, os.ErrExist)
			}
		}
	}
	write := outfile.WriteNew // fails if the file was created since the check
	if over {
		write = outfile.Write
	}
	// The key goes first, because a certificate is useless without it.
	if err := write(keyFile, p.Key, outfile.Private); err != nil {
		return fmt.Errorf("write %s: %w", keyFile, err)
	}
	if err := write(certFile, p.Cert, outfile.Public); err != nil {
		return fmt.Errorf("write %s: %w", certFile, err)
	}
	return nil
}

// readFile reads a file with certificates or a key.
func readFile(name string) ([]byte, error) {
	return system.ReadPEM(name, maxFileBytes)
}

// ReadPair reads a certificate and its key.
func ReadPair(certFile, keyFile string) (p Pair, err error) {
	if p.Cert, err = readFile(certFile); err != nil {
		return Pair{}, err
	}
	p.Key, err = readFile(keyFile)
	return p, err
}
