package lang

import "strings"

// didYouMean suggests the candidate that is most similar to a name, if any is similar
// enough.
func didYouMean(name string, candidates []string) string { return asking(nearest(name, candidates)) }

func asking(near string) string {
	if near == "" {
		return ""
	}
	return "did you mean " + near + "?"
}

func nearest(name string, candidates []string) string {
	best, bestDistance := "", min(len(name), max(1, len(name)/3)+1)
	for _, c := range candidates {
		if strings.HasSuffix(c, "."+name) {
			return c
		}
		if len(c) > MaxNameBytes || len(name) > MaxNameBytes {
			continue
		}
		if d := distance(name, c); d < bestDistance {
			best, bestDistance = c, d
		}
	}
	if best == name {
		return ""
	}
	return best
}

// suggestion returns didYouMean as the end of a sentence.
func suggestion(name string, candidates []string) string {
	if s := didYouMean(name, candidates); s != "" {
		return "; " + s
	}
	return ""
}

// distance returns the edit distance of two names in bytes.
func distance(a, b string) int {
	row := make([]int, len(b)+1)
	for j := range row {
		row[j] = j
	}
	for i := 1; i <= len(a); i++ {
		diagonal := row[0]
		row[0] = i
		for j := 1; j <= len(b); j++ {
			change := diagonal
			if a[i-1] != b[j-1] {
				change++
			}
			diagonal = row[j]
			row[j] = min(change, row[j]+1, row[j-1]+1)
		}
	}
	return row[len(b)]
}

// usage describes how a function is called.
func (e *Env) usage(name string) string {
	var forms []string
	for _, s := range e.signatures[name] {
		in, _, _ := strings.Cut(s, " -> ")
		in = strings.NewReplacer("list(", "[", "map(A, B)", "map", ")", "]", "A", "any").Replace(in)
		args := strings.Split(strings.TrimPrefix(in, "."), ", ")
		if strings.HasPrefix(in, ".") {
			forms = append(forms, args[0]+"."+name+"("+strings.Join(args[1:], ", ")+")")
		} else {
			forms = append(forms, name+"("+strings.Join(args, ", ")+")")
		}
		if len(forms) == 4 {
			break
		}
	}
	if len(forms) == 0 {
		return ""
	}
	return "it is " + strings.Join(forms, " or ")
}
