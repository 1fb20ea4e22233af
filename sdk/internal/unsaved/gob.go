package unsaved

import (
	"bytes"
	"slices"
)

// gobField is a field in the description of a struct that a gob stream has.
type gobField struct {
	of, name string
	// in is the number of its struct in the stream.
	in int
	// at is the offset of the name in the stream.
	at int
}

func suspectsInGob(before, after []byte) suspects {
	found, now := suspects{}, gobFields(after)
	if len(now) == 0 {
		return found
	}
	// A struct that is first met as the element of a map has no name. Only a count shows that one has lost a field.
	earlier, surplus := gobFields(before), map[string]int{}
	for _, f := range earlier {
		surplus[f.name]++
	}
	for _, f := range now {
		surplus[f.name]--
	}
	for _, old := range earlier {
		hasStruct := slices.ContainsFunc(now, func(f gobField) bool { return f.of == old.of })
		isSame := func(f gobField) bool { return f.name == old.name && (f.of == old.of || !hasStruct) }
		mayBeLost := (old.of == "" || !hasStruct) && (surplus[old.name] > 0 || lacksInLikeliest(old, earlier, now))
		if !slices.ContainsFunc(now, isSame) || mayBeLost {
			found[old.name] = append(found[old.name], func() []byte {
				b := bytes.Clone(before)
				b[old.at] = '_' // No exported field has such a name.
				return b
			})
		}
	}
	return found
}

// lacksInLikeliest reports whether a field is missing from one of the new structs that have most fields of its own.
func lacksInLikeliest(field gobField, earlier, now []gobField) bool {
	shared, hasField, most := map[int]int{}, map[int]bool{}, 0
	for _, f := range now {
		if slices.ContainsFunc(earlier, func(old gobField) bool { return old.in == field.in && old.name == f.name }) {
			shared[f.in]++
			most = max(most, shared[f.in])
		}
		hasField[f.in] = hasField[f.in] || f.name == field.name
	}
	for in, n := range shared {
		if n == most && !hasField[in] {
			return true
		}
	}
	return false
}

// gobFields lists the fields of the structs in a gob stream. The comment of package gob has the format.
func gobFields(stream []byte) (fields []gobField) {
	const structType = 3 // the field of gob's wireType
	structs := 0
	for r := (gobReader{b: stream}); r.at < len(stream); {
		length := r.number()
		if length == 0 || length > len(stream)-r.at {
			return nil
		}
		message := gobReader{b: stream[:r.at+length], at: r.at}
		r.at += length
		isDefinition := message.number()&1 == 1
		if !isDefinition || message.number() != structType || message.number() != 1 {
			continue
		}
		structs++
		of, _ := message.nameAndID()
		if message.number() != 1 {
			continue
		}
		for range min(message.number(), length) {
			if name, at := message.nameAndID(); name != "" {
				fields = append(fields, gobField{of, name, structs, at})
			}
		}
	}
	return fields
}

// gobReader reads zeros beyond its end.
type gobReader struct {
	b  []byte
	at int
}

func (r *gobReader) take(n int) []byte {
	start := r.at
	r.at += min(n, len(r.b)-r.at)
	return r.b[start:r.at]
}

func (r *gobReader) number() (n int) {
	digits := r.take(1)
	if len(digits) == 1 && digits[0] >= 0x80 {
		digits = r.take(int(-digits[0]))
	}
	for _, digit := range digits {
		n = n<<8 | int(digit)
	}
	return max(n, 0)
}

// nameAndID reads a struct of a name, which may be missing, and the ID of a type.
func (r *gobReader) nameAndID() (name string, at int) {
	if r.number() == 1 {
		name = string(r.take(r.number()))
		at = r.at - len(name)
		r.number() // the step to the next field
	}
	r.number() // the ID
	r.number() // the end
	return name, at
}
