package admin

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"sqsd/cmd/internal/system"
	"sqsd/cmd/internal/version"
	"sqsd/cmd/sqsd/internal/certs"
	"sqsd/cmd/sqsd/internal/server/auth"
	"sqsd/cmd/sqsd/internal/server/encrypt"
	"sqsd/node/codec"
	"sqsd/node/daemon"
	"sqsd/node/queue"
	"sqsd/node/replica"
	"sqsd/node/settings"
)

// Report is a node's description of itself. Nodes of different versions exchange it as JSON, so keys may be added but never changed.
type Report struct {
	daemon.Report `json:",inline"`
	Version       string       `json:"version"` // of the binary
	Format        codec.Format `json:"format"`  // the newest format that the node supports
	// BinaryFormat is newer than Format if --max-format holds the node back.
	BinaryFormat codec.Format `json:"binaryFormat,omitzero"`
	Started      time.Time    `json:"started"`
	// ClockAhead is the offset of the node's clock from the cluster median, in seconds.
	ClockAhead  float64 `json:"clockAheadSeconds"`
	DataSize    uint64  `json:"dataBytes,omitzero"` // bytes used by the state store and the log
	DiskFree    uint64  `json:"diskFreeBytes"`
	DiskReserve uint64  `json:"diskReserveBytes"`
	// SyncP99 is a lower bound on the 99th percentile of the recent log sync latency, in seconds: see recentSyncs.
	SyncP99 float64 `json:"slowSyncSeconds"`
	// Connections is the limit on client connections, and Files is the process's open file limit.
	Connections int    `json:"maxConnections"`
	Files       uint64 `json:"maxFiles"`
	// Namespace is the node's --account and --region.
	Namespace queue.Namespace `json:"namespace,omitzero"`
	// EncryptionKeys names the active encryption key and all loaded keys. It is empty if encryption at rest is off.
	EncryptionKeys string `json:"sealKeys,omitempty"`
	// Access is the --access mode. Signed is true if authentication is on.
	Access auth.Mode `json:"access,omitempty"`
	Signed bool      `json:"signed,omitzero"`
	// Mismatches describes the settings in which the node differs from the cluster.
	Mismatches []string `json:"settingMismatches,omitempty"`
	// Profiles describes those of the node's credentials file.
	Profiles []string `json:"profiles,omitzero"`
	// Replicas is the node's --replicas, or "all".
	Replicas string `json:"replicasSetting,omitempty"`
	// Machine is the node's --machine. It is empty on loopback addresses.
	Machine string `json:"machine,omitempty"`
	// Zone is the node's --zone, which reaches the node registry a few seconds after its start.
	Zone string `json:"zone,omitempty"`
	// PolicyFaults lists the elements of user policies that can never match.
	PolicyFaults string `json:"policyFaults,omitempty"`
	// IssuerFailures lists the issuers whose keys the node cannot fetch.
	IssuerFailures string `json:"issuerFailures,omitempty"`
	// CertificateExpires is the earliest expiry of the node's certificates, or zero if it has none.
	CertificateExpires time.Time `json:"certificateExpires,omitzero"`
	// Overload is nil if the node has not been overloaded since it started.
	Overload *Overload `json:"overload,omitzero"`
	// DecryptFailure is nil if no receive has failed to decrypt a message with the node's current keys.
	DecryptFailure *DecryptFailure `json:"decryptFailure,omitzero"`
	// MissingKeys are not in the node's key file, but messages in its replicas need them.
	MissingKeys []encrypt.MissingKey `json:"missingKeys,omitempty"`
	// DroppedLogs is nil if the node has dropped no log line.
	DroppedLogs *DroppedLogs `json:"droppedLogs,omitzero"`
	// FailedReloads names the changed files that the node could not load.
	FailedReloads []string `json:"failedReloads,omitempty"`
	// QueueFileFaults describes the entries of --queues that the node has skipped. Release 0.8.0 omits it.
	QueueFileFaults []string `json:"queueFileFaults,omitempty"`
}

// HiddenDetails stands for a text that may name queues or topics.
const HiddenDetails = "sqsd doctor on a node, as its OS user or root, shows the details"

// withoutNames returns a copy that names no queue or topic.
func (r Report) withoutNames() *Report {
	if o := r.Overload; o != nil {
		r.Overload = &Overload{Age: o.Age, Rejections: o.Rejections}
	}
	if d := r.DecryptFailure; d != nil {
		r.DecryptFailure = &DecryptFailure{Age: d.Age}
	}
	if r.PolicyFaults != "" { // they quote resources
		r.PolicyFaults = HiddenDetails
	}
	if len(r.QueueFileFaults) > 0 {
		r.QueueFileFaults = []string{HiddenDetails}
	}

	r.MissingKeys = slices.Clone(r.MissingKeys)
	for i := range r.MissingKeys {
		r.MissingKeys[i].Queue = ""
	}
	return &r
}

// DroppedLogs counts the log lines that a node has dropped since it started.
type DroppedLogs struct {
	Age        float64 `json:"ageSeconds"` // of the latest drop
	Lines      uint64  `json:"lines"`
	AuditLines uint64  `json:"auditLines"`
}

func (n *Node) droppedLogs() *DroppedLogs {
	d := n.Logs.Dropped()
	if d.Lines+d.AuditLines == 0 {
		return nil
	}
	return &DroppedLogs{time.Since(d.At).Seconds(), d.Lines, d.AuditLines}
}

// DecryptFailure describes the latest message that a node could not decrypt.
type DecryptFailure struct {
	Age    float64 `json:"ageSeconds"`
	Queue  string  `json:"queue"`
	Reason string  `json:"reason"`
}

func (n *Node) decryptFailure() *DecryptFailure {
	f := n.EncryptionKeys.LatestFailure()
	if f == nil {
		return nil
	}
	return &DecryptFailure{time.Since(f.At).Seconds(), f.Queue, f.Reason}
}

// report builds this node's report.
func (o *Server) report(all []replica.Status) Report {
	own := o.node.Settings.View().Own
	replicas := "all"
	if o.node.Replicas > 0 {
		replicas = strconv.Itoa(o.node.Replicas)
	}

	profiles := []string{}
	for _, p := range own.Profiles {
		profiles = append(profiles, own.DescribeProfile(p))
	}

	return Report{
		Version: version.Current().Version(), Format: o.node.Format, Started: o.started, Connections: o.node.MaxConnections,
		DataSize: o.dataSize.get(o.node.DataSize), DiskFree: o.node.Space.Free(), DiskReserve: o.node.Space.Reserve(),
		Report:     o.node.Report(),
		ClockAhead: skewOf(all).Seconds(), SyncP99: o.recentSyncs.p99(time.Since(o.started)),
		CertificateExpires: certs.Expires(o.node.Certificates...),
		Namespace:          queue.Namespace{Account: own.Account, Region: own.Region},
		EncryptionKeys:     o.node.EncryptionKeys.String(),
		Access:             auth.ModeOf(own.Access),
		BinaryFormat:       codec.NewestFormat,
		Signed:             own.Access >= settings.Signed,
		Mismatches:         o.node.Settings.View().Mismatches(),
		Profiles:           profiles,
		Replicas:           replicas,
		Machine:            o.node.Machine,
		Zone:               o.node.Zone,
		Overload:           overloadOf(o.node.Flow.Stats()),
		DecryptFailure:     o.node.decryptFailure(),
		MissingKeys:        o.node.EncryptionKeys.Missing(),
		DroppedLogs:        o.node.droppedLogs(),
		FailedReloads:      o.node.Watched.Failed(),
		QueueFileFaults:    o.node.QueueFileFaults(),
		Files:              system.MaxFiles(),
		PolicyFaults:       strings.Join(o.node.Users.PolicyWarnings(), "; "),
		IssuerFailures:     strings.Join(o.node.Users.Issuers().Failures(), "; "),
	}
}

// skewOf returns the largest offset from the cluster's median clock that any shard has measured.
func skewOf(all []replica.Status) (skew time.Duration) {
	for _, s := range all {
		if s.Skew.Abs() > skew.Abs() {
			skew = s.Skew
		}
	}
	return skew
}

// EncodedReport returns this node's report as JSON, in response to a peer's request. It returns nil if the node's status is unavailable.
func (o *Server) EncodedReport() []byte {
	all, err := o.node.Host.Status()
	if err != nil {
		return nil
	}
	answer, _ := json.Marshal(o.report(all), jsontext.AllowInvalidUTF8(true)) // file names may have any bytes
	return answer
}

// SetDropped records the queues that lost messages in the repair at startup.
func (o *Server) SetDropped(queues []queue.Corruption) { o.corrupt = queues }

// DroppedMessages is the number of messages that the repair dropped. A queue with an unknown loss counts as 1.
func (o *Server) DroppedMessages() (messages int) {
	for _, d := range o.corrupt {
		if d.Lost == queue.Unknown {
			d.Lost = 1
		}
		messages += d.Lost
	}
	return messages
}
