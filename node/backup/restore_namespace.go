package backup

import (
	"regexp"
	"strconv"
	"strings"

	"sqsd/node/access/iam"
	"sqsd/node/queue"
	"sqsd/wire"
)

// Move translates policies from the account and region of a backup to those of a cluster: their queues, topics, principals and account
// IDs. Each statement then means in the cluster what it meant in the backup. A Deny would otherwise match nobody.
type Move struct{ From, To queue.Namespace }

// arnPrefix matches an ARN up to its account, which a policy may omit. Its groups are the start, the region, a colon and the account.
var arnPrefix = regexp.MustCompile(`(arn:[^:"]*:[^:"]*):([^:"]*)(:?)([^:"]*)`)

// arns rewrites the ARNs of the old account and region in a text. An empty part or a wildcard stays.
func (m Move) arns(text string) string {
	move := func(part, from, to string) (_ string, isOwn bool) {
		if part == from {
			return to, true
		}
		return part, part == "" || strings.ContainsAny(part, "*?")
	}

	return arnPrefix.ReplaceAllStringFunc(text, func(arn string) string {
		parts := arnPrefix.FindStringSubmatch(arn)
		region, isOwnRegion := move(parts[2], m.From.Region, m.To.Region)
		account, isOwnAccount := move(parts[4], m.From.Account, m.To.Account)
		if !isOwnRegion || !isOwnAccount {
			return arn
		}
		return parts[1] + ":" + region + parts[3] + account
	})
}

// Policy rewrites the text of a policy, unless a namespace is unknown.
func (m Move) Policy(text string) string {
	if m.From.IsZero() || m.To.IsZero() {
		return text
	}

	service := func(ns queue.Namespace) string { return strconv.Quote("sns." + ns.Region + ".amazonaws.com") }
	values := strings.NewReplacer(strconv.Quote(m.From.Account), strconv.Quote(m.To.Account), service(m.From), service(m.To))
	return values.Replace(m.arns(text))
}

// Check fails if a policy has a restriction that loses its effect although it is rewritten. An example is a Deny for the region eu-*,
// imported into us-east-1. ofQueue is set for the policy of a queue or topic.
func (m Move) Check(policy string, ofQueue bool) error {
	if policy == "" || m.From == m.To {
		return nil
	}
	from, to := iam.Account{ID: m.From.Account, Region: m.From.Region}, iam.Account{ID: m.To.Account, Region: m.To.Region}
	return to.CheckMoved(m.Policy(policy), from, policy, ofQueue)
}

func (r *restorer) move() Move {
	return Move{From: queue.Namespace{Account: r.header.Account, Region: r.header.Region}, To: r.namespace()}
}

// withClusterARNs rewrites the attributes that refer to the account and region. A filter policy describes messages, which are not
// rewritten, and other text could outgrow its limit.
func (r *restorer) withClusterARNs(attributes wire.Pairs) (all wire.Pairs) {
	move := r.move()
	for _, a := range attributes {
		switch {
		case move.From == move.To:
		case a.Name == wire.AttrPolicy:
			a.Value = move.Policy(a.Value)
		case a.Name == wire.AttrRedrivePolicy, a.Name == wire.AttrRedriveAllowPolicy:
			a.Value = move.arns(a.Value)
		}
		all = append(all, a)
	}
	return all
}

func (r *restorer) checkRestrictions(attributes wire.Pairs) error {
	policy, _ := attributes.Get(wire.AttrPolicy)
	return r.move().Check(policy, true)
}

func (r *restorer) reviewRestrictions(of wire.Resource, unguarded error) {
	if unguarded != nil {
		r.problem("the policy of %s would lose its effect here, so first create it with a correct policy: %v", of, unguarded)
	}
}
