package server

import (
	"context"
	"crypto/sha256"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"sqsd/cmd/sqsd/internal/queuefile"
	"sqsd/cmd/sqsd/internal/server/api"
	"sqsd/cmd/sqsd/internal/server/auth"
	"sqsd/cmd/sqsd/internal/server/auth/users"
	"sqsd/cmd/sqsd/internal/server/datadir"
	"sqsd/node/access/iam"
	"sqsd/node/codec"
	"sqsd/node/replica"
	"sqsd/node/settings"
	"sqsd/node/task"
	"sqsd/node/task/goroutine"
	"sqsd/wire"
	"sqsd/wire/sigv4"
)

// The cluster-wide fields of Config are only this node's vote; see package settings. The front end gets the cluster's values here.

// vote adds the front end's flags and the queue file to the node's vote.
func (v *Server) vote() {
	v.daemon.Settings.Configure(func(own *settings.Local) {
		own.Access = settings.AccessOf(string(v.cfg.Access), v.cfg.Signed())
		own.Unset = v.cfg.Unset
		own.ForgottenKeys = v.cfg.ForgottenKeys
		own.TrustForwarded = v.cfg.trustsForwarded()
		own.SourceAddress = settings.OfClient
		if v.cfg.TrustForwarded != nil && !own.TrustForwarded {
			own.SourceAddress = settings.OfProxy
		}
		own.EncryptedDisks = v.cfg.EncryptedDisks
		own.AutoCreateQueues = v.cfg.SQS.AutoCreateQueues
		if v.cfg.Queues != "" {
			own.QueueFile = digestOf(v.queues.file)
		}
	})
}

func (c *Config) trustsForwarded() bool { return c.TrustForwarded != nil && *c.TrustForwarded }

// useStoredSettings does the part of a start that depends on the stored values of unset flags.
func (v *Server) useStoredSettings(ctx context.Context) (err error) {
	usageFile := filepath.Join(v.cfg.DataDir, datadir.KeyUsesName)
	wasSigned := func() bool { return !v.users.IsEmpty() || users.WasAlwaysSigned(usageFile) }
	if err := v.daemon.RecallSettings(ctx, wasSigned); err != nil {
		return v.explain(err)
	}

	own := v.daemon.Settings.View().Own
	isSigned := own.Access >= settings.Signed
	if err := v.cfg.CheckPeerPort(isSigned); err != nil {
		return err
	}
	v.logger.Info(accessText[modeOf(own.Access)], "access", modeOf(own.Access), "account", own.Account, "region", own.Region)
	v.users.OpenUsage(users.UsageConfig{
		File: usageFile, New: v.daemon.Peers.Incarnation().Number == 1, Unsigned: !isSigned, Others: v.askForUses,
	})

	if own.Account == v.cfg.SQS.Account && own.Region == v.cfg.SQS.Region && modeOf(own.Access) == v.cfg.Access {
		return nil
	}
	cfg := v.cfg
	cfg.SQS.Account = own.Account
	cfg.SQS.Region = own.Region
	cfg.Access = modeOf(own.Access)
	if v.queues.file, err = readQueues(&cfg, v.logger); err != nil { // the first reading had the defaults in its ARNs
		return err
	}
	v.vote()
	return nil
}

// digestOf identifies what a queue file creates, however it is written.
func digestOf(f *queuefile.File) string {
	var all []string
	for _, d := range slices.Concat(f.Queues, f.Topics, f.Subscriptions) {
		all = append(all, fmt.Sprintf("%q %q %q %q %t", d.Queue, d.Topic, d.Attributes, d.Tags, d.External))
	}
	slices.Sort(all)
	return fmt.Sprintf("%.6x", sha256.Sum256(fmt.Append(nil, strings.Join(all, "\n"), f.Grants)))
}

// awaitQueueFile waits until this node may apply its queue file, and returns the settings that allow it, or nil if ctx ends first. It
// calls outvoted while the cluster has another file or namespace, or the file lacks a majority that it needs.
func (v *Server) awaitQueueFile(ctx context.Context, needsMajority bool, outvoted func()) *settings.View {
	for pause := 10 * time.Millisecond; v.cfg.Queues != ""; {
		if s := v.daemon.Settings.View(); s.MayApplyQueueFile(needsMajority) {
			return s
		} else if s.Confirmed {
			outvoted()
			pause = time.Second
		}
		if task.Sleep(ctx, goroutine.Runtime{}, pause) != nil {
			break
		}
	}
	return nil
}

func (v *Server) configureEndpoint(s *settings.View) {
	sqs := v.cfg.SQS
	access := s.EntryAccess()
	sqs.Account = s.Account
	sqs.Region = s.Region
	sqs.AutoCreateQueues = s.AutoCreateQueues
	sqs.CheckAutoCreate = v.queues.checkAutoCreate
	sqs.Policies = access >= settings.Audited
	sqs.Clients = v.listClients
	sqs.Exchange = v.users.Exchange
	if access >= settings.Signed {
		verifier, err := sigv4.NewVerifier(sigv4.Config{Lookup: v.lookUpKey, Resume: v.resumeSession, Now: v.users.Now, Region: sqs.Region})
		if err != nil {
			v.fail(err)
			return
		}
		sqs.Principal = v.users.Principal
		sqs.UserName = func(accessKey string) string { return v.users.User(accessKey).Name() }
		sqs.Verifier = verifier
	}

	// Only this node's operator knows whether a proxy guards its listener, so it does not adopt that setting.
	forwarded := api.NoticeForwarded
	switch {
	case s.TrustForwarded != s.Own.TrustForwarded && access == settings.Enforced:
		forwarded = api.DoubtForwarded
	case s.Own.TrustForwarded:
		forwarded = api.TrustForwarded
	case s.SourceAddress == settings.OfProxy && s.Own.SourceAddress == settings.OfProxy:
		forwarded = api.IgnoreForwarded
	}
	v.endpoint.Reconfigure(sqs, forwarded)
}

func (v *Server) lookUpKey(ctx context.Context, accessKey string) (sigv4.Credential, *wire.Error) {
	if err := v.daemon.Settings.AwaitCurrent(ctx, accessKey); err != nil {
		return sigv4.Credential{}, err
	}
	return v.users.Lookup(ctx, accessKey)
}

func (v *Server) resumeSession(ctx context.Context, accessKey, token string) (sigv4.Credential, *wire.Error) {
	if err := v.daemon.Settings.AwaitCurrent(ctx, accessKey); err != nil {
		return sigv4.Credential{}, err
	}
	return v.users.Resume(ctx, accessKey, token)
}

func (v *Server) policies() *iam.Cache { return v.daemon.Settings.View().Policies }

// setAuthorizers sets the callbacks with which a leader evaluates policies.
func (v *Server) setAuthorizers(c *replica.Config) {
	c.Authorize = func(req wire.Request, policy string) *wire.Error {
		return auth.LeaderCheck(v.policies(), v.users, req, policy)
	}
	c.AuthorizeCopy = v.daemon.Settings.AllowsCopy
	c.OnDeniedCopy = auth.CopyAuditor(v.daemon.Settings, v.daemon.Now, v.audit)
}

// formatOfPeers returns a format that all other nodes support.
func (v *Server) formatOfPeers() codec.Format {
	if v.peerPort == nil {
		return codec.NewestFormat
	}
	return v.daemon.Host.ClusterFormat()
}
