package client

import (
	"fmt"
	"hash/crc32"
	"unicode/utf8"
)

// MaxSeriesCount limits the groups of a series. Each one costs every node memory and heartbeats.
const MaxSeriesCount = 256

// GroupInSeries returns the name of a series' group, such as shop-00 for the first. Nodes take it for an ordinary
// group. Applications have stored data by these names, so they never change.
func GroupInSeries(series string, number int) string { return fmt.Sprintf("%s-%02d", series, number) }

// GroupFor returns the group that has a key's data, such as a tenant's, in a series of count groups:
//
//	group, err := client.GroupFor("shop", 16, tenant) // one of shop-00 to shop-15
//
// The number is the CRC-32 of the key's UTF-8, modulo count. All clients and versions agree on it.
// Keys are taken byte for byte, so "Acme" and "acme" are different.
func GroupFor(series string, count int, key string) (string, error) {
	if count < 1 || count > MaxSeriesCount {
		return "", fmt.Errorf("client: a series has 1 to %d groups, not %d", MaxSeriesCount, count)
	}
	if !utf8.ValidString(key) {
		return "", fmt.Errorf("client: the key %.100q is not UTF-8 text: encode bytes as hex or base64", key)
	}
	return GroupInSeries(series, int(crc32.ChecksumIEEE([]byte(key))%uint32(count))), nil
}
