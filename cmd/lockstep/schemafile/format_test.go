package schemafile

import (
	"errors"
	"strings"
	"testing"
)

const withSteps = `# top
procedures:
  a:  # beside the name
    params: {n:  int}
    steps:
      # first
      - let: {e: "'ä # b'", x: 1.50}   # beside

# at the margin
      - if:
          expr: >-
            params.n > 0 ||
            '#' == ' # '
          then:
            - require: {expr: 'x != '' #''', code: "no"}
    # the result
    return: x
    private: true

  # about b
  b:
    return: 1
    private: true
    steps: [
      {let: {y: 2}},  # two
    ]
  flow: {return: 1}
  wrong:
    steps:
    - nonsense: {}
  text:
    body:   return   1
  last:
    steps:
    - let: {z: 1}`

const withBodies = `# top
procedures:
  a:  # beside the name
    params: {n:  int}
    body: |
      # first
      let e = 'ä # b', x = 1.50  # beside

      # at the margin
      if params.n > 0 || '#' == ' # ':
        require x != ' #' else no
      # the result
      return x
    private: true

  # about b
  b:
    private: true
    body: |
      let y = 2  # two
      return 1
  flow: {return: 1}
  wrong:
    steps:
    - nonsense: {}
  text:
    body:   return   1
  last:
    body: |
      let z = 1`

func TestFormatChangesOnlyTheSteps(t *testing.T) {
	for name, saved := range map[string]func(string) string{
		"plain":   func(s string) string { return s },
		"ended":   func(s string) string { return s + "\n...\n" },
		"windows": func(s string) string { return "\ufeff" + strings.ReplaceAll(s+"\n", "\n", "\r\n") },
	} {
		for _, text := range []string{withSteps, withBodies} {
			got, left, err := Format("s.yaml", saved(text))
			if err != nil || got != saved(withBodies) {
				t.Errorf("%s: %v, %v\n%s", name, err, left, got)
			}
			if len(left) != 2 || !strings.Contains(left[0].Detail, "procedure flow") || !strings.Contains(left[1].Detail, `no step "nonsense"`) {
				t.Errorf("%s: left %v", name, left)
			}
		}
	}
}

func TestFormatRefusesJSON(t *testing.T) {
	for name, text := range map[string]string{"s.JSON": "tables:", "s.yaml": "\ufeff {\"tables\": {}}"} {
		if _, _, err := Format(name, text); !errors.Is(err, ErrJSON) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestFormatLosesNoComment(t *testing.T) {
	const text = "# why\nprocedures:\n  p:\n    steps:\n      - let: {a: 1}# why\n"
	if got, left, err := Format("s.yaml", text); got != text || len(left) != 1 || err != nil {
		t.Errorf("got %q, %v, %v", got, left, err)
	}
}
