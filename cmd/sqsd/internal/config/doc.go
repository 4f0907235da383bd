// Package config declares the server's settings, reads them from flags, environment variables and the configuration file (in that order of
// precedence), and validates them.
package config
