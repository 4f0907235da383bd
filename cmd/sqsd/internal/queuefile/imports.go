package queuefile

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"regexp"
	"slices"

	"sqsd/cmd/sqsd/internal/queuefile/tree"
)

// Imports holds the values that a file takes from AWS, such as the exports of other stacks, by name. It is a repeatable flag.
type Imports map[string]string

var importStart = regexp.MustCompile(`(?:^|[,\s]+)([\w.:/~-]+)=`)

// Set is like [Params.Set]. A name may also contain colons and slashes.
func (i *Imports) Set(text string) error { return (*Params)(i).add(importStart, text) }

// imported returns the value that the options give for a name. why explains that the file alone does not determine it.
func (r *reader) imported(at tree.Pos, name, why string) *tree.Value {
	if text, ok := r.Imports[name]; ok {
		r.usedImports[name] = true
		return at.NewString(text)
	}
	return at.Unresolvedf("%s: pass --%simport-value %s=VALUE", why, r.FlagPrefix, name)
}

const stackIDName = "AWS::StackId"

// stackID returns the stack's ID from the options, or else derives one from the stack's name, so that every node and every run agree.
func (t *template) stackID(at tree.Pos) *tree.Value {
	if _, given := t.Imports[stackIDName]; given {
		return t.imported(at, stackIDName, "")
	}

	sum := sha256.Sum256([]byte(t.stackName.Text()))
	uuid := fmt.Sprintf("%x-%x-%x-%x-%x", sum[:4], sum[4:6], sum[6:8], sum[8:10], sum[10:16])
	prefix := fmt.Sprintf("arn:aws:cloudformation:%s:%s:stack", t.account.Region, t.accountID())
	return at.Join([]*tree.Value{at.NewString(prefix), t.stackName, at.NewString(uuid)}, "/")
}

// stackOutput evaluates Fn::GetStackOutput. sqsd has one account and region, so Region and RoleArn do not matter.
func (r *reader) stackOutput(at tree.Pos, args *tree.Value) *tree.Value {
	stack := args.Get("StackName")
	output := args.Get("OutputName")
	if !stack.IsSet() || !output.IsSet() {
		return at.Unresolvedf("Fn::GetStackOutput takes a mapping with StackName and OutputName")
	}

	name := at.Join([]*tree.Value{stack, output}, ".")
	if name.Err() != nil {
		return name
	}
	return r.imported(at, name.Text(), "Fn::GetStackOutput needs another stack")
}

var dynamicReference = regexp.MustCompile(`\{\{resolve:(.*?)(?:\}\}|$)`)

// resolveDynamic replaces the dynamic references in a string. Any other value is returned unchanged.
func (r *reader) resolveDynamic(v *tree.Value) *tree.Value {
	var parts []*tree.Value
	text := v.Text()
	end := 0
	for _, m := range dynamicReference.FindAllStringSubmatchIndex(text, -1) {
		parts = append(parts, v.NewString(text[end:m[0]]), r.imported(v.Pos, text[m[2]:m[3]], "a dynamic reference is stored in AWS"))
		end = m[1]
	}

	if parts == nil {
		return v
	}
	return v.Join(append(parts, v.NewString(text[end:])), "")
}

func (r *reader) warnAboutUnusedImports() {
	for _, name := range slices.Sorted(maps.Keys(r.Imports)) {
		if !r.usedImports[name] {
			r.file.At(1).Warnf("ignoring --%simport-value %s: no queue, topic or subscription imports that name", r.FlagPrefix, name)
		}
	}
}
