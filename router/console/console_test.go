package console

import (
	"regexp"
	"strings"
	"testing"
)

// Every file that the page refers to is embedded.
func TestThePageIsSelfContained(t *testing.T) {
	c, err := New()
	if err != nil {
		t.Fatal(err)
	}
	if f, ok := c.File(""); !ok || !strings.HasPrefix(f.Type, "text/html") {
		t.Fatalf("the console's address gives no page, but %q", f.Type)
	}
	if _, ok := c.File("../console.go"); ok {
		t.Error("a file outside the page was given")
	}
	named := regexp.MustCompile(`(?:href|src)="([^"#]+)"|from "\./([^"]+)"`)
	for name, f := range c.files {
		for _, m := range named.FindAllStringSubmatch(string(f.Body), -1) {
			if _, ok := c.File(m[1] + m[2]); !ok {
				t.Errorf("%s names %s, which is not there", name, m[1]+m[2])
			}
		}
		if strings.HasPrefix(name, "lib-") {
			continue // licences have addresses; the browser enforces the policy for these too
		}
		for _, bad := range []string{"innerHTML", "insertAdjacentHTML", "document.write", "eval(", "<script>", "https://", " style="} {
			if strings.Contains(string(f.Body), bad) {
				t.Errorf("%s has %s: nothing is loaded from elsewhere, nothing runs inline, and text never becomes markup", name, bad)
			}
		}
	}
}
