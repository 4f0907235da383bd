//go:build !linux

package main

import (
	"context"
	"errors"
)

func volumesCommand(context.Context, []string) error {
	return errors.New("emulated volumes need Linux")
}
