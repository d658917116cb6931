package cli

import (
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"unicode/utf8"
)

// SplitList splits at commas and drops empty items.
func SplitList(text string) []string {
	var list []string
	for _, s := range strings.Split(text, ",") {
		if s = strings.TrimSpace(s); s != "" {
			list = append(list, s)
		}
	}
	return list
}

// ParsePairs reads NAME=VALUE.
func ParsePairs(list []string) (map[string]string, error) {
	pairs := map[string]string{}
	for _, text := range list {
		name, value, ok := strings.Cut(text, "=")
		if name = strings.TrimSpace(name); !ok || name == "" {
			return nil, fmt.Errorf("%q: write NAME=VALUE", text)
		}
		if _, twice := pairs[name]; twice {
			return nil, fmt.Errorf("%q appears twice", name)
		}
		pairs[name] = strings.TrimSpace(value)
	}
	return pairs, nil
}

// ParseParams reads NAME=TEXT and NAME:=JSON.
func ParseParams(args []string) (map[string]any, error) {
	if err := CheckText(args); err != nil {
		return nil, err
	}
	params := map[string]any{}
	for _, arg := range args {
		name, text, ok := strings.Cut(arg, "=")
		if !ok {
			return nil, Usagef("%q is not a param: write NAME=TEXT, or NAME:=JSON for a number, true, false, null, a list or an object", arg)
		}
		name, raw := strings.CutSuffix(name, ":")
		if _, twice := params[name]; twice || name == "" {
			return nil, Usagef("%q: each param needs a unique name", arg)
		}
		params[name] = text
		if raw {
			if !json.Valid([]byte(text)) {
				return nil, Usagef("%q: the value after := must be JSON; write %s=… for text", arg, name)
			}
			params[name] = json.RawMessage(text)
		}
	}
	return params, nil
}

// CheckText refuses arguments in another encoding, whose letters JSON would replace.
func CheckText(args []string) error {
	for _, arg := range args {
		if !utf8.ValidString(arg) {
			return NotText(fmt.Sprintf("%.100q", arg))
		}
	}
	return nil
}

// NotText is the error for a part of the command line that isn't UTF-8.
func NotText(what string) error {
	return Usagef("%s is not UTF-8 text, but perhaps Windows-1252 (Latin-1): use UTF-8 in the terminal or the script", what)
}

// RevisionFlag is the value of --at-revision. It refuses 0, which would read the present state.
type RevisionFlag uint64

func (r *RevisionFlag) String() string { return strconv.FormatUint(uint64(*r), 10) }

func (r *RevisionFlag) Type() string { return "revision" }

func (r *RevisionFlag) Set(text string) error {
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil || n == 0 {
		return errors.New("give a whole number; revisions start at 1")
	}
	*r = RevisionFlag(n)
	return nil
}
