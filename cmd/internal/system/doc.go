// Package system hides the differences between operating systems.
package system
