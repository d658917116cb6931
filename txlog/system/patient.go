package system

import "io"

// Patiently repeats do while it fails for a full disk and awaitRoom returns true. Never use it for a sync:
// after a failed one, the next may succeed although the data is lost.
func Patiently[T any](awaitRoom func() bool, do func() (T, error)) (T, error) {
	for {
		result, err := do()
		if err == nil || !DiskFull(err) || !awaitRoom() {
			return result, err
		}
	}
}

// ChangePatiently is Patiently for a function without a result.
func ChangePatiently(awaitRoom func() bool, do func() error) error {
	_, err := Patiently(awaitRoom, func() (struct{}, error) { return struct{}{}, do() })
	return err
}

// WritePatiently is Patiently for a write. It continues behind the bytes that have fitted.
func WritePatiently(awaitRoom func() bool, w io.Writer, p []byte) (int, error) {
	written := 0
	return Patiently(awaitRoom, func() (int, error) {
		n, err := w.Write(p[written:])
		written += n
		return written, err
	})
}
