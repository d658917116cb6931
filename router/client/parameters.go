package client

import (
	"fmt"
	"net/url"
)

// setText sets a query parameter, unless the text is empty.
func setText(query url.Values, name, text string) {
	if text != "" {
		query.Set(name, text)
	}
}

// setNumber sets a query parameter, unless the number is 0.
func setNumber[N int | uint32 | uint64](query url.Values, name string, n N) {
	if n != 0 {
		query.Set(name, fmt.Sprint(n))
	}
}

// setFlag sets a query parameter, unless the flag is off.
func setFlag(query url.Values, name string, on bool) {
	if on {
		query.Set(name, "true")
	}
}
