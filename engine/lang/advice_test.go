package lang

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

// conversionsIn finds the conversions that a hint proposes, with ... for the value. With a |, the direction decides.
func conversionsIn(hint string) []string {
	hint = strings.NewReplacer("decimal(string(x))", "decimal(string(...))", hintDateAndTime, "date(...,'UTC')|....startOfDay('UTC')").Replace(hint)
	return regexp.MustCompile(`\S*\.\.\.\S*\)`).FindAllString(hint, -1)
}

func TestEveryProposedConversionCompiles(t *testing.T) {
	env, err := NewEnv()
	if err == nil {
		env, err = env.At(NewestVersion)
	}
	if err != nil {
		t.Fatal(err)
	}
	followed := 0
	for a := KBool; a <= KJSON; a++ {
		for b := KBool; b <= KJSON; b++ {
			scope := NewScope(TxNone).With(Var{Name: "A", Type: Type{Kind: a}}, Var{Name: "B", Type: Type{Kind: b}, Slot: 1})
			follow := func(src string, want *Type) {
				_, p := env.Compile(src, scope, want)
				if p == nil {
					return
				}
				for _, conversion := range conversionsIn(strings.TrimPrefix(CorrectAdvice(p.Error()), p.Message)) {
					compiles := func(name string) bool {
						return slices.ContainsFunc(strings.Split(conversion, "|"), func(c string) bool {
							_, p := env.Compile(strings.Replace(src, name, strings.Replace(c, "...", name, 1), 1), scope, want)
							return p == nil
						})
					}
					if followed++; !compiles("A") && !compiles("B") {
						t.Errorf("%s: %s: %s doesn't help", src, p.Message, conversion)
					}
				}
			}
			follow("A", &Type{Kind: b})
			for src := range strings.SplitSeq("A + B;A - B;A * B;A / B;A % B;A == B;A < B;A && B;A in B;A in [B];A[B];true ? A : B;coalesce(A, B);math.least(A, B)", ";") {
				follow(src, nil)
			}
		}
	}
	if followed < 100 {
		t.Errorf("only %d hints propose a conversion", followed)
	}
}
