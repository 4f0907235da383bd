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

// The formats of the node metadata version the layout of the data directory.
const (
	// firstMetadataFormat is that of a directory whose "log" is a Pebble store, or has not been created yet.
	firstMetadataFormat = 1
	// SegmentsMetadataFormat means that "log" exists, and may hold segments. Releases up to 0.3.0 reject it.
	SegmentsMetadataFormat = 2
)

// ErrMetadataCorrupt means that the node metadata is unusable.
var ErrMetadataCorrupt = errors.New("sqsd.json is corrupt")

// metadataFile is the encoding of [Metadata]. Releases up to 0.4.0 ignore the checksum, and drop it when they rewrite the file.
type metadataFile struct {
	Metadata
	Checksum string `json:"checksum,omitempty"`
}

// Encode returns the content of sqsd.json.
func (m Metadata) Encode() []byte {
	m.Format = max(m.Format, firstMetadataFormat)
	data, _ := json.Marshal(m) // cannot fail
	data, _ = json.Marshal(metadataFile{m, metadataChecksum(data)}, jsontext.WithIndent("  "))
	return append(data, '\n')
}

// metadataChecksum covers all other members of a valid JSON object, also those of later releases, whatever their order and spacing.
func metadataChecksum(object []byte) string {
	var members map[string]any
	_ = json.Unmarshal(object, &members)
	delete(members, "checksum")
	canonical, _ := json.Marshal(members, json.Deterministic(true))
	return fmt.Sprintf("%08x", crc32.ChecksumIEEE(canonical))
}

// DecodeMetadata is the inverse of [Metadata.Encode]. An error wraps [ErrMetadataCorrupt], unless the metadata has a newer format.
func DecodeMetadata(data []byte) (Metadata, error) {
	f, err := decodeMetadataFile(data)
	return f.Metadata, err
}

func decodeMetadataFile(data []byte) (f metadataFile, err error) {
	err = json.Unmarshal(data, &f)
	switch {
	case len(data) == 0:
		err = errors.New("it is missing or empty")
	case err != nil:
	case f.Checksum != "" && f.Checksum != metadataChecksum(data):
		err = errors.New("it does not match its checksum")
	case f.Format > SegmentsMetadataFormat:
		return metadataFile{}, fmt.Errorf("sqsd.json has format %d, but this sqsd supports formats up to %d: use a newer version",
			f.Format, SegmentsMetadataFormat)
	case f.Format < firstMetadataFormat || f.Node == 0 || f.Shards < 1 || f.Shards > cluster.MaxShards:
		err = fmt.Errorf("format %d, node %d, shards %d", f.Format, f.Node, f.Shards)
	case f.Cluster == (cluster.ID{}) && f.Joined(), !f.Joined() && !slices.Contains(f.BootstrapMembers, f.Node):
		err = fmt.Errorf("node %d, cluster %v, bootstrap members %d", f.Node, f.Cluster, f.BootstrapMembers)
	case f.Checksum == "": // all members of earlier releases are known, so any other name is corrupt
		err = json.Unmarshal(data, new(Metadata), json.RejectUnknownMembers(true))
	}

	if err != nil {
		return metadataFile{}, fmt.Errorf("%w: %w", ErrMetadataCorrupt, err)
	}
	return f, nil
}
