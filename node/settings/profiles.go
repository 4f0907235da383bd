package settings

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"sqsd/node/topology"
)

// A profile's fingerprint is its access key, a colon and a hash. Once a majority has had a profile, the cluster decides what its access key
// may do, also after its removal. Any other profile is local to the nodes that have it.

const (
	profilesName = "credentials:profiles"
	// revokedName lists the digests of the access keys that the cluster has removed, oldest first.
	revokedName = "credentials:revoked"
	maxRevoked  = 1000
	// disputedName is the set of the versions of each profile that a majority has, but not in one version, as when two edits overlap.
	disputedName = "credentials:disputed"
	// rightsName is the set of the agreed and disputed profiles whose rights are known. The value of an element is its encoded Rights.
	rightsName = "credentials:rights"
	// unshared is the value of a profile that the only node of a cluster has added. Nodes that join without it do not revoke it.
	unshared = "1"
)

// isDerived reports whether only records have a name, and not votes.
func isDerived(name string) bool {
	set, _, _ := strings.Cut(name, "/")
	return set == revokedName || set == disputedName || set == rightsName
}

func byAccessKey(profiles []string) map[string][]string {
	all := map[string][]string{}
	for _, p := range profiles {
		all[accessKey(p)] = append(all[accessKey(p)], p)
	}
	return all
}

func accessKey(profile string) string {
	if i := strings.LastIndexByte(profile, ':'); i >= 0 {
		return profile[:i]
	}
	return profile
}

// keyDigest identifies the access key of a profile in a fixed number of bytes.
func keyDigest(profile string) string {
	return fmt.Sprintf("%.8x", sha256.Sum256([]byte(accessKey(profile))))
}

func keyDigests(profiles []string) map[string]bool {
	all := map[string]bool{}
	for _, p := range profiles {
		all[keyDigest(p)] = true
	}
	return all
}

// trackProfiles adds the history of the profiles to the values that succeed r.
func (r Record) trackProfiles(next Values, nodes int) {
	profiles := next.elements(profilesName)
	for _, p := range profiles {
		if name := profilesName + "/" + p; nodes == 1 && r.Values[name] != present {
			next[name] = unshared
		}
	}

	revoked := strings.Fields(r.Values[revokedName])
	inUse := keyDigests(profiles)
	for _, p := range r.Values.elements(profilesName) {
		if nodes == 1 || r.Values[profilesName+"/"+p] == present {
			revoked = append(revoked, keyDigest(p))
		}
	}
	revoked = slices.DeleteFunc(revoked, func(key string) bool { return inUse[key] })
	if len(revoked) > 0 {
		next[revokedName] = strings.Join(revoked[max(0, len(revoked)-maxRevoked):], " ")
	}
}

// trackDisputes adds the disputed versions of the access keys that have lost their agreed one. Like any value, they stay until a majority
// has none of them. They are the versions of a majority, so whatever all of them allow, no majority has withdrawn.
func (r Record) trackDisputes(next Values, votes []Values, nodes int) {
	var voted []string
	for _, v := range votes {
		voted = append(voted, v.elements(profilesName)...)
	}

	held := byAccessKey(voted)
	disputed := byAccessKey(r.Values.elements(disputedName))
	for key, versions := range disputed { // order: the result is a map
		isOther := func(p string) bool { return !slices.Contains(versions, p) }
		if inFavor := slices.DeleteFunc(slices.Clone(held[key]), isOther); len(votes)-len(inFavor) >= topology.Quorum(nodes) {
			delete(disputed, key)
		}
	}

	for key, versions := range held { // order: the result is a map
		if disputed[key] == nil && len(versions) >= topology.Quorum(nodes) {
			disputed[key] = versions
		}
	}

	for _, versions := range disputed { // order: the result is a map
		if strings.Contains(next[revokedName], keyDigest(versions[0])) {
			for _, p := range versions {
				next[disputedName] = present
				next[disputedName+"/"+p] = present
			}
		}
	}
}

// trackRights adds the rights of the profiles in next. It prefers those that r has, because equal rights can have different texts.
func (r Record) trackRights(next Values, voted map[string]string) {
	for _, p := range slices.Concat(next.elements(profilesName), next.elements(disputedName)) {
		if text := cmp.Or(r.Values[rightsName+"/"+p], voted[p]); text != "" {
			next[rightsName] = present
			next[rightsName+"/"+p] = text
		}
	}
}

// findDisputed leaves out the disputes that are decided. A record that release 0.5.0 has stored may still list them.
func (v *View) findDisputed() []string {
	return slices.DeleteFunc(v.agreed.elements(disputedName), func(p string) bool { return hasAccessKey(v.Profiles, accessKey(p)) })
}

// splitOwnProfiles separates the node's profiles by whether the cluster has, or has had, their access key.
func (v *View) splitOwnProfiles() (shared, local []string) {
	taken := keyDigests(v.Profiles)
	for key := range strings.FieldsSeq(v.agreed[revokedName]) {
		taken[key] = true
	}

	for _, p := range v.Own.Profiles {
		if taken[keyDigest(p)] {
			shared = append(shared, p)
		} else {
			local = append(local, p)
		}
	}
	return shared, local
}

// ValidProfiles returns the profiles that this node may accept: the cluster's, and its local ones. A disputed access key has several.
func (v *View) ValidProfiles() []string {
	_, local := v.splitOwnProfiles()
	return slices.Concat(v.Profiles, v.disputed, local)
}

// DescribeProfile names a profile in reports, which need no credentials to read. It omits most of the access key, and the hash, whose
// secret may be guessable. A node does not know the names of the profiles that it lacks.
func (l Local) DescribeProfile(profile string) string {
	const shown = 4
	key := []rune(accessKey(profile))
	name := "a profile"
	if known := l.ProfileNames[profile]; known != "" {
		name = "profile " + known
	}
	return fmt.Sprintf("%s (access key ...%s)", name, string(key[max(0, len(key)-shown):]))
}

// profileMismatches says how the node's credentials file differs from the cluster's.
func (v *View) profileMismatches() string {
	var all []string
	shared, _ := v.splitOwnProfiles()
	own := keyDigests(shared)
	inUse := keyDigests(slices.Concat(v.Profiles, v.disputed))

	for _, p := range shared {
		if !inUse[keyDigest(p)] {
			all = append(all, "has "+v.Own.DescribeProfile(p)+", which the cluster has removed")
		} else if !slices.Contains(v.Profiles, p) {
			all = append(all, "differs from the cluster in "+v.Own.DescribeProfile(p))
		}
	}

	for _, p := range v.Profiles {
		if !own[keyDigest(p)] {
			all = append(all, "lacks "+v.Own.DescribeProfile(p))
		}
	}
	return strings.Join(all, ", and ")
}
