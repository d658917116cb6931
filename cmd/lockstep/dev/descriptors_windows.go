package dev

// keepDescriptors has nothing to do: children inherit only what they are given.
func keepDescriptors() error { return nil }
