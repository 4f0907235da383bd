//go:build !linux

package runner

func useHugePages() {}
