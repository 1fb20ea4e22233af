package govalue

import "reflect"

// Generated protobuf messages travel in their own encoding, which keeps oneofs and unknown fields. The SDK is in
// every worker and does not link that library, so it calls the message's protoiface.Methods by reflection.

// protobufDepth is the library's default limit of nesting.
const protobufDepth = 10_000

// isProtobuf reports whether t is a generated message. One that can be extended does not count, since reading it
// takes the library's registry.
func isProtobuf(t reflect.Type) bool {
	state := t.Field(0).Type
	_, isExtensible := t.FieldByName("extensionFields")
	_, hasMethod := reflect.PointerTo(t).MethodByName("ProtoReflect")
	return state.Name() == "MessageState" && hasMethod && !isExtensible
}

// callProtobuf calls Marshal or Unmarshal. Each takes a struct, of which fill sets all but the message.
func callProtobuf(message any, name string, fill func(input reflect.Value)) (reflect.Value, error) {
	reflected := reflect.ValueOf(message).MethodByName("ProtoReflect").Call(nil)[0]
	function := reflected.MethodByName("ProtoMethods").Call(nil)[0].Elem().FieldByName(name)
	input := reflect.New(function.Type().In(0)).Elem()
	input.FieldByName("Message").Set(reflected)
	fill(input)
	results := function.Call([]reflect.Value{input})
	err, _ := results[1].Interface().(error)
	return results[0], err
}

func marshalProtobuf(message any) ([]byte, error) {
	const deterministic = 1
	output, err := callProtobuf(message, "Marshal", func(input reflect.Value) {
		input.FieldByName("Flags").SetUint(deterministic)
	})
	return output.FieldByName("Buf").Bytes(), err
}

func unmarshalProtobuf(message any, b []byte) error {
	_, err := callProtobuf(message, "Unmarshal", func(input reflect.Value) {
		input.FieldByName("Buf").SetBytes(b)
		if depth := input.FieldByName("Depth"); depth.IsValid() {
			depth.SetInt(protobufDepth)
		}
	})
	return err
}
