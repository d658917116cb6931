package entry

import "testing"

func TestARefinedFingerprintMatchesItsEarlierForm(t *testing.T) {
	old, other := Fingerprint{0: 1, 9: 1}, Fingerprint{0: 1, 9: 2}
	refined := old.Refined(old)
	for pair, want := range map[[2]Fingerprint]bool{
		{old, refined}: true, {refined, refined}: true,
		{old, other}: false, {refined, old.Refined(other)}: false, {refined, {0: 2}}: false,
	} {
		if pair[0].Matches(pair[1]) != want || pair[1].Matches(pair[0]) != want {
			t.Errorf("%x match: %t", pair, !want)
		}
	}
}
