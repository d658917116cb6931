package cli

import (
	"fmt"
	"strconv"

	"github.com/spf13/pflag"

	"lockstep/router/units"
)

// Size returns the value of a flag that takes a number of bytes, or a size such as 64KiB.
func Size[T int | int64](bytes *T) pflag.Value { return size[T]{bytes} }

type size[T int | int64] struct{ bytes *T }

func (s size[T]) Type() string   { return "size" }
func (s size[T]) String() string { return fmt.Sprint(*s.bytes) }

func (s size[T]) Set(text string) error {
	n, err := strconv.ParseInt(text, 0, 64) // as any flag for a number does
	if err != nil {
		n, err = units.Bytes(text)
	}
	*s.bytes = T(n)
	return err
}
