package lint

import (
	"cmp"
	"go/ast"
	"go/types"
	"reflect"
	"slices"
	"strings"

	"golang.org/x/tools/go/analysis"
	"golang.org/x/tools/go/ast/inspector"
)

// valueCheck reports the parts of values that cannot be sent. It follows the rules of
// sdk/internal/govalue.
type valueCheck struct {
	pass *analysis.Pass
	// withCodec has the types for which the package calls RegisterCodec.
	withCodec []types.Type
	// at is the expression that is being checked, and seen has the types in it so far.
	at   ast.Expr
	seen map[types.Type]bool
}

// checkValues checks the types of remote functions and of Put.
func checkValues(pass *analysis.Pass, in *inspector.Inspector) {
	c := &valueCheck{pass: pass}
	for call := range inspector.All[*ast.CallExpr](in) {
		if isSDK(pass, call, "RegisterCodec") {
			encode := pass.TypesInfo.TypeOf(call.Fun).(*types.Signature).Params().At(0).Type()
			c.withCodec = append(c.withCodec, encode.(*types.Signature).Params().At(0).Type())
		}
	}
	for call := range inspector.All[*ast.CallExpr](in) {
		switch kind := registers(pass, call); {
		case kind != "" && len(call.Args) > 0:
			c.check(call.Args[0], sentBy(pass.TypesInfo.TypeOf(call.Args[0]), kind)...)
		case isSDK(pass, call, "Put") && len(call.Args) > 1:
			c.check(call.Args[1], pass.TypesInfo.TypeOf(call.Args[1]))
		}
	}
}

// sentBy returns the types that travel to and from a function. An actor's state does not. kind is as [registers]
// returns it.
func sentBy(function types.Type, kind string) (sent []types.Type) {
	sig, ok := function.(*types.Signature)
	if !ok || sig.Results().Len() == 0 {
		return nil
	}
	for param := range sig.Params().Variables() {
		sent = append(sent, param.Type())
	}
	if strings.HasSuffix(kind, "Method") && len(sent) > 0 {
		sent = sent[1:]
	}
	result := sig.Results().At(0).Type()
	if items, ok := types.Unalias(result).(*types.Named); ok && strings.HasPrefix(kind, "Gen") {
		result = items.TypeArgs().At(0)
	}
	if kind == "Actor" {
		return sent
	}
	return append(sent, result)
}

func (c *valueCheck) check(at ast.Expr, sent ...types.Type) {
	c.at, c.seen = at, map[types.Type]bool{}
	for _, t := range sent {
		c.visit(t, c.name(t))
	}
}

func (c *valueCheck) name(t types.Type) string {
	return types.TypeString(t, types.RelativeTo(c.pass.Pkg))
}

func (c *valueCheck) visit(t types.Type, path string) {
	if c.seen[t] || c.isSentAsAWhole(t) {
		return
	}
	c.seen[t] = true
	switch u := t.Underlying().(type) {
	case *types.Chan, *types.Signature:
		c.refuse(t, path)
	case *types.Basic:
		if u.Kind() == types.Uintptr || u.Kind() == types.UnsafePointer {
			c.refuse(t, path)
		}
	case *types.Map:
		c.visit(u.Key(), path+" (key)")
		c.visit(u.Elem(), path+" (value)")
	case interface{ Elem() types.Type }:
		c.visit(u.Elem(), path)
	case *types.Struct:
		c.visitFields(t, u, path)
	}
}

func (c *valueCheck) refuse(t types.Type, path string) {
	c.pass.Reportf(c.at.Pos(), "%s: a %s cannot be sent to another process: leave it out, "+
		"or tag its field `cbor:\"-\"`", path, c.name(t))
}

func (c *valueCheck) visitFields(t types.Type, fields *types.Struct, path string) {
	isOpaque := fields.NumFields() > 0 && !slices.ContainsFunc(slices.Collect(fields.Fields()), isVisible)
	if isOpaque && !c.isPlainData(t, map[types.Type]bool{}) {
		c.refuse(t, path)
		return
	}
	for i := range fields.NumFields() {
		if f := fields.Field(i); !isExcluded(f, reflect.StructTag(fields.Tag(i))) {
			c.visit(f.Type(), path+"."+f.Name())
		}
	}
}

// isPlainData reports whether t can be a part of a struct without exported fields.
func (c *valueCheck) isPlainData(t types.Type, seen map[types.Type]bool) bool {
	if seen[t] || c.isSentAsAWhole(t) {
		return true
	}
	seen[t] = true
	switch u := t.Underlying().(type) {
	case *types.Pointer:
		return c.isSentAsAWhole(u.Elem())
	case *types.Interface:
		return u.Empty() || t.String() == "error"
	case *types.Basic:
		return u.Kind() != types.Uintptr && u.Kind() != types.UnsafePointer
	case *types.Chan, *types.Signature:
		return false
	case *types.Map:
		return c.isPlainData(u.Key(), seen) && c.isPlainData(u.Elem(), seen)
	case interface{ Elem() types.Type }:
		return c.isPlainData(u.Elem(), seen)
	case *types.Struct:
		for i := range u.NumFields() {
			if !isExcluded(u.Field(i), reflect.StructTag(u.Tag(i))) && !c.isPlainData(u.Field(i).Type(), seen) {
				return false
			}
		}
	}
	return !strings.HasPrefix(t.String(), "sync.")
}

// isSentAsAWhole reports whether the parts of t do not matter.
func (c *valueCheck) isSentAsAWhole(t types.Type) bool {
	hasCodec := slices.ContainsFunc(c.withCodec, func(other types.Type) bool { return types.Identical(t, other) })
	isLock := slices.Contains([]string{"sync.Mutex", "sync.RWMutex", "sync.WaitGroup"}, t.String())
	return hasCodec || isLock || encodesItself(t)
}

func isVisible(f *types.Var) bool { return f.Exported() || f.Embedded() }

// isExcluded reports whether a tag allows to leave a field out.
func isExcluded(f *types.Var, tag reflect.StructTag) bool {
	name, _, _ := strings.Cut(cmp.Or(tag.Get("cbor"), tag.Get("json")), ",")
	return f.Name() == "_" || name == "-" || !isVisible(f) && tag.Get("raygo") == "-"
}

// encodesItself reports whether values of t are encoded by methods of their own, or by the SDK.
func encodesItself(t types.Type) bool {
	named, ok := types.Unalias(t).(*types.Named)
	if !ok || named.Obj().Pkg() == nil {
		return false
	}
	declares := func(name string) bool { // A method of an embedded field does not count.
		own := slices.Collect(named.Methods())
		return slices.ContainsFunc(own, func(m *types.Func) bool { return m.Name() == name })
	}
	has := func(encode, decode string) bool {
		set := types.NewMethodSet(types.NewPointer(named))
		hasBoth := set.Lookup(nil, encode) != nil && set.Lookup(nil, decode) != nil
		return hasBoth && (declares(encode) || declares(decode))
	}
	isOwn := named.Obj().Pkg().Path() == sdkPath && !strings.HasPrefix(named.Obj().Name(), "Tuple")
	if isOwn || named.String() == "syscall.Errno" || named.String() == "time.Location" ||
		has("MarshalCBOR", "UnmarshalCBOR") || has("MarshalBinary", "UnmarshalBinary") {
		return true
	}
	fields, ok := named.Underlying().(*types.Struct)
	if !ok || fields.NumFields() == 0 {
		return false
	}
	isTime := fields.Field(0).Name() == "wall" && fields.Field(0).Pkg().Path() == "time"
	isOpaque := !slices.ContainsFunc(slices.Collect(fields.Fields()), isVisible)
	return isTime || declares("ProtoReflect") || has("GobEncode", "GobDecode") ||
		isOpaque && (has("MarshalText", "UnmarshalText") || has("MarshalJSON", "UnmarshalJSON"))
}
