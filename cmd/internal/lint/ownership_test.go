package lint

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// Each piece of a replica's state has one owner: only the file that declares an unexported struct type may assign its fields. Other files
// call its methods, or replace the whole value.

// ownedByFamily are the types whose fields a family of files may assign: name.go, which declares the type, and name_*.go.
var ownedByFamily = []string{"snapshotTable", "splitTable"}

// unowned are the types that are not components. Exported types are not checked either: they are Replica and the values of its API.
var unowned = []string{
	"service",                                            // like Replica, it only holds the components
	"callState", "request", "read", "receive", "pending", // they pass from stage to stage, and belong to the stage that holds them
	"clockFrame", "crossCallFrame", // messages, filled in by their senders and decoders
}

func TestOnlyItsOwnerAssignsAReplicasState(t *testing.T) {
	all := list(t, "-export", "-deps", "./node/replica")
	writes := load(t, all["sqsd/node/replica"], all).foreignWrites()
	for _, w := range writes {
		if !slices.Contains(unowned, w.typeName) && !(w.inFamily && slices.Contains(ownedByFamily, w.typeName)) {
			t.Errorf("%s assigns a field of %s: add a method to %s instead", w.at, w.typeName, w.owner)
		}
	}
	for _, name := range slices.Concat(ownedByFamily, unowned) {
		if !slices.ContainsFunc(writes, func(w foreignWrite) bool { return w.typeName == name }) {
			t.Errorf("%s needs no exception any more", name)
		}
	}
}

func TestForeignWritesAreFound(t *testing.T) {
	const owner = `package p
		type table struct { n int; m map[int]int; a []struct{ x int } }
		type Hub struct { t table; n int }
		func (t *table) add() { t.n++ }`
	for statement, want := range map[string]int{
		"h.t.n = 1": 1, "h.t.n++": 1, "h.n, t.n = 1, 2": 1, "t.m[1] += 1": 1, "t.a[0].x = 1": 1, "delete(t.m, 1)": 1, "clear(t.m)": 1,
		"_ = &t.n": 1, "func() { (*t).n = 1 }()": 1,
		"t.add()": 0, "h.n = t.n": 0, "h.t = table{n: 1}": 0, "t = &h.t": 0,
	} {
		s := &source{fset: token.NewFileSet(), info: &types.Info{Uses: map[*ast.Ident]types.Object{}}}
		for name, text := range map[string]string{"table.go": owner, "other.go": "package p; func f(h *Hub, t *table) { " + statement + " }"} {
			file, err := parser.ParseFile(s.fset, name, text, 0)
			if err != nil {
				t.Fatal(err)
			}
			s.files = append(s.files, file)
		}

		var err error
		if s.pkg, err = new(types.Config).Check("p", s.fset, s.files, s.info); err != nil {
			t.Fatal(err)
		}
		if got := s.foreignWrites(); len(got) != want {
			t.Errorf("%s: got %+v, want %d findings", statement, got, want)
		}
	}
}

// foreignWrite is an assignment to a field outside the file that declares the field's type.
type foreignWrite struct {
	at, typeName, owner string
	inFamily            bool
}

func (s *source) foreignWrites() (all []foreignWrite) {
	owners := s.fieldOwners()
	fileOf := func(pos token.Pos) string { return filepath.Base(s.fset.Position(pos).Filename) }
	for _, file := range s.files {
		for n := range ast.Preorder(file) {
			for _, target := range s.targets(n) {
				owner := s.ownerOf(target, owners)
				if owner == nil || owner.Exported() || fileOf(owner.Pos()) == fileOf(n.Pos()) {
					continue
				}
				family := strings.TrimSuffix(fileOf(owner.Pos()), ".go") + "_*.go"
				all = append(all, foreignWrite{s.at(n.Pos()), owner.Name(), fileOf(owner.Pos()), names(family, fileOf(n.Pos()))})
			}
		}
	}
	return all
}

// fieldOwners maps the fields of the package's struct types to those types.
func (s *source) fieldOwners() map[types.Object]types.Object {
	owners := map[types.Object]types.Object{}
	for _, name := range s.pkg.Scope().Names() {
		declared, isType := s.pkg.Scope().Lookup(name).(*types.TypeName)
		if !isType || declared.IsAlias() {
			continue
		}
		if fields, isStruct := declared.Type().Underlying().(*types.Struct); isStruct {
			for field := range fields.Fields() {
				owners[field] = declared
			}
		}
	}
	return owners
}

// targets returns the expressions that a node modifies. The address of a number, string or flag counts too.
func (s *source) targets(n ast.Node) []ast.Expr {
	switch n := n.(type) {
	case *ast.AssignStmt:
		return n.Lhs
	case *ast.IncDecStmt:
		return []ast.Expr{n.X}
	case *ast.CallExpr:
		if name, ok := n.Fun.(*ast.Ident); ok && (name.Name == "delete" || name.Name == "clear" || name.Name == "copy") {
			return n.Args[:1]
		}
	case *ast.UnaryExpr:
		if field, ok := n.X.(*ast.SelectorExpr); ok && n.Op == token.AND {
			if _, isBasic := s.info.Uses[field.Sel].Type().Underlying().(*types.Basic); isBasic {
				return []ast.Expr{field}
			}
		}
	}
	return nil
}

// ownerOf returns the type of the last field in an expression that belongs to one of the package's types, or nil. For example, it is
// changeTable for r.changes.toPromote[0].
func (s *source) ownerOf(e ast.Expr, owners map[types.Object]types.Object) types.Object {
	switch e := ast.Unparen(e).(type) {
	case *ast.IndexExpr:
		return s.ownerOf(e.X, owners)
	case *ast.SliceExpr:
		return s.ownerOf(e.X, owners)
	case *ast.StarExpr:
		return s.ownerOf(e.X, owners)
	case *ast.SelectorExpr:
		if owner := owners[s.info.Uses[e.Sel]]; owner != nil {
			return owner
		}
		return s.ownerOf(e.X, owners)
	}
	return nil
}
