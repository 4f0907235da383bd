package repository

import (
	"bytes"
	"slices"
)

// Memory is a [Storage] for tests and the simulator.
type Memory map[string][]byte

// List implements Storage.
func (m Memory) List() (map[string]int64, error) {
	sizes := map[string]int64{}
	for name, data := range m { // order: the result is a map
		sizes[name] = int64(len(data))
	}
	return sizes, nil
}

// ReadAt implements Storage.
func (m Memory) ReadAt(name string, p []byte, offset int64) error {
	_, err := bytes.NewReader(m[name]).ReadAt(p, offset)
	return err
}

// Write implements Storage.
func (m Memory) Write(name string, data []byte) error {
	m[name] = slices.Clone(data)
	return nil
}

// Delete implements Storage.
func (m Memory) Delete(names []string) error {
	for _, name := range names {
		delete(m, name)
	}
	return nil
}
