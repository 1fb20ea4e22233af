package lint

import (
	"go/ast"
	"go/types"
	"reflect"
	"slices"
	"strings"

	"golang.org/x/tools/go/analysis"
)

// hiddenFields reports unexported fields in a remote function's parameters and results, because they arrive
// empty. It ignores fields that a tag excludes, and an actor's state, which never travels. kind names the
// function that registers fn, as [registers] returns it.
func hiddenFields(pass *analysis.Pass, fn ast.Expr, kind string) {
	sig, ok := pass.TypesInfo.TypeOf(fn).(*types.Signature)
	if !ok {
		return
	}
	seen := map[types.Type]bool{}
	params, results := slices.Collect(sig.Params().Variables()), slices.Collect(sig.Results().Variables())
	switch {
	case kind == "Actor":
		results = nil
	case strings.HasSuffix(kind, "Method") && len(params) > 0:
		params = params[1:]
	}
	for _, v := range slices.Concat(params, results) {
		if owner, field := hidden(v.Type(), seen); field != "" {
			pass.Reportf(fn.Pos(), "field %s of %s is not exported, so it arrives empty: export it, or tag it "+
				"`cbor:\"-\"` if that is intended", field, types.TypeString(owner, types.RelativeTo(pass.Pkg)))
		}
	}
}

// hidden finds a field somewhere in t that is not carried, and the type that has it.
func hidden(t types.Type, seen map[types.Type]bool) (owner types.Type, field string) {
	if seen[t] || carriesItself(t) {
		return nil, ""
	}
	seen[t] = true
	switch u := t.Underlying().(type) {
	case *types.Pointer:
		return hidden(u.Elem(), seen)
	case *types.Slice:
		return hidden(u.Elem(), seen)
	case *types.Array:
		return hidden(u.Elem(), seen)
	case *types.Map:
		owner, field = hidden(u.Key(), seen)
		if field != "" {
			return owner, field
		}
		return hidden(u.Elem(), seen)
	case *types.Struct:
		for i := range u.NumFields() {
			f := u.Field(i)
			if excluded(u.Tag(i)) || f.Name() == "_" {
				continue
			}
			if !f.Exported() && !f.Embedded() {
				return t, f.Name()
			}
			owner, field = hidden(f.Type(), seen)
			if field != "" {
				return owner, field
			}
		}
	}
	return nil, ""
}

// excluded reports whether a field's tag leaves it out.
func excluded(tag string) bool {
	text, ok := reflect.StructTag(tag).Lookup("cbor")
	if !ok {
		text = reflect.StructTag(tag).Get("json")
	}
	name, _, _ := strings.Cut(text, ",")
	return name == "-"
}

// carriesItself reports whether values of t are encoded by methods of their own, as refs,
// streams and times are.
func carriesItself(t types.Type) bool {
	named, ok := types.Unalias(t).(*types.Named)
	if !ok {
		return false
	}
	if o := named.Obj(); o.Pkg() != nil && (o.Pkg().Path() == sdkPath || o.Pkg().Path() == "math/big") {
		return true
	}
	set := types.NewMethodSet(types.NewPointer(named))
	for _, way := range []string{"CBOR", "Binary"} {
		if set.Lookup(nil, "Marshal"+way) != nil && set.Lookup(nil, "Unmarshal"+way) != nil {
			return true
		}
	}
	return false
}
