package value

import "encoding/base64"

// AsJSON converts a value to the form of json columns, with the types that FromJSON
// returns. Objects become maps, and map keys become strings. Bytes, decimals, dates, timestamps and
// durations become the strings of their JSON form. A uint becomes an int, and integers
// are marked so that they stay numbers (OfJSONInt). ok is false if a uint is larger than
// every int, or if the value exceeds MaxJSONDepth. A value that has this form already is
// returned without an allocation.
func AsJSON(v Value) (Value, bool) {
	if v.Size().Depth > MaxJSONDepth {
		return Value{}, false
	}
	if isJSON(v) {
		return v, true
	}
	return asJSON(v)
}

// isJSON reports whether FromJSON could have returned the value.
func isJSON(v Value) bool {
	switch v.Kind() {
	case Null, Bool, Double, String:
		return true
	case Int:
		return v.fromJSON() == OfJSONInt(v.Int()).fromJSON()
	case List, Map:
	default:
		return false
	}
	for _, k := range v.Keys() {
		if k.Kind() != String {
			return false
		}
	}
	for _, e := range v.Elems() {
		if !isJSON(e) {
			return false
		}
	}
	return true
}

func asJSON(v Value) (Value, bool) {
	switch v.Kind() {
	case Int:
		return OfJSONInt(v.Int()), true
	case Uint:
		if int64(v.bits) < 0 {
			return Value{}, false
		}
		return OfJSONInt(v.Int()), true
	case Bytes:
		return OfString(base64.StdEncoding.EncodeToString([]byte(v.Str()))), true
	case Timestamp:
		return OfString(string(AppendTimestamp(nil, v))), true
	case Duration:
		return OfString(string(AppendDuration(nil, v.Duration()))), true
	case Decimal, Date:
		return OfString(string(AppendText(nil, v))), true
	case List, Map, Object:
		return compositeAsJSON(v)
	}
	return v, true
}

// compositeAsJSON converts a list, a map or an object with all its elements.
func compositeAsJSON(v Value) (Value, bool) {
	c := v.Comp()
	elems := make([]Value, len(c.elems))
	for i, e := range c.elems {
		var ok bool
		if elems[i], ok = asJSON(e); !ok {
			return Value{}, false
		}
	}
	if v.Kind() == List {
		return OfList(elems), true
	}
	keys := make([]Value, len(elems))
	for i := range keys {
		if v.Kind() == Object {
			keys[i] = OfString(c.shape.Fields[i])
		} else {
			keys[i] = OfString(string(appendKeyText(nil, c.keys[i])))
		}
	}
	if v.Kind() == Object {
		for _, a := range c.shape.Aliases {
			keys, elems = append(keys, OfString(a.Name)), append(elems, elems[a.Field])
		}
	}
	return OfMap(keys, elems)
}
