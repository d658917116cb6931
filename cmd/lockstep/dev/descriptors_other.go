//go:build unix && !linux

package dev

import "syscall"

// firstDescriptors is the number of descriptors to cover: more than a shell or a test harness
// passes on.
const firstDescriptors = 256

// keepDescriptors prevents children from inheriting the descriptors that this process inherited.
func keepDescriptors() error {
	for fd := 3; fd < firstDescriptors; fd++ {
		syscall.CloseOnExec(fd)
	}
	return nil
}
