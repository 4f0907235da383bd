package daemon

import (
	"errors"
	"fmt"
	"hash/crc32"
	"slices"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"sqsd/node/topology/cluster"
)

// The formats of a marker version the layout of its data directory.
const (
	// firstMarkerFormat is that of a directory whose "log" is a Pebble store, or has not been created yet.
	firstMarkerFormat = 1
	// SegmentsMarkerFormat means that "log" exists, and may hold segments. Releases up to 0.3.0 reject it.
	SegmentsMarkerFormat = 2
)

// ErrMarkerCorrupt means that a marker is unusable.
var ErrMarkerCorrupt = errors.New("sqsd.json is corrupt")

// markerFile is the encoding of a marker. Releases up to 0.4.0 ignore the checksum, and drop it when they rewrite the file.
type markerFile struct {
	Marker
	Checksum string `json:"checksum,omitempty"`
}

// Encode returns the content of sqsd.json.
func (m Marker) Encode() []byte {
	m.Format = max(m.Format, firstMarkerFormat)
	data, _ := json.Marshal(m) // cannot fail
	data, _ = json.Marshal(markerFile{m, markerChecksum(data)}, jsontext.WithIndent("  "))
	return append(data, '\n')
}

// markerChecksum covers all other members of a valid JSON object, also those of later releases, whatever their order and spacing.
func markerChecksum(object []byte) string {
	var members map[string]any
	_ = json.Unmarshal(object, &members)
	delete(members, "checksum")
	canonical, _ := json.Marshal(members, json.Deterministic(true))
	return fmt.Sprintf("%08x", crc32.ChecksumIEEE(canonical))
}

// DecodeMarker is the inverse of [Marker.Encode]. An error wraps [ErrMarkerCorrupt], unless the marker has a newer format.
func DecodeMarker(data []byte) (Marker, error) {
	f, err := decodeMarkerFile(data)
	return f.Marker, err
}

func decodeMarkerFile(data []byte) (f markerFile, err error) {
	err = json.Unmarshal(data, &f)
	switch {
	case len(data) == 0:
		err = errors.New("it is missing or empty")
	case err != nil:
	case f.Checksum != "" && f.Checksum != markerChecksum(data):
		err = errors.New("it does not match its checksum")
	case f.Format > SegmentsMarkerFormat:
		return markerFile{}, fmt.Errorf("sqsd.json has format %d, but this sqsd supports formats up to %d: use a newer version",
			f.Format, SegmentsMarkerFormat)
	case f.Format < firstMarkerFormat || f.Node == 0 || f.Shards < 1 || f.Shards > cluster.MaxShards:
		err = fmt.Errorf("format %d, node %d, shards %d", f.Format, f.Node, f.Shards)
	case f.Cluster == (cluster.ID{}) && f.Joined(), !f.Joined() && !slices.Contains(f.BootstrapMembers, f.Node):
		err = fmt.Errorf("node %d, cluster %v, bootstrap members %d", f.Node, f.Cluster, f.BootstrapMembers)
	case f.Checksum == "": // all members of earlier releases are known, so any other name is corrupt
		err = json.Unmarshal(data, new(Marker), json.RejectUnknownMembers(true))
	}

	if err != nil {
		return markerFile{}, fmt.Errorf("%w: %w", ErrMarkerCorrupt, err)
	}
	return f, nil
}
