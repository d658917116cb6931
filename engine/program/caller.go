package program

import (
	"lockstep/engine/lang"
	"lockstep/engine/value"
)

// CallerName is the name of the caller in expressions.
const CallerName = "caller"

// CallerType returns the type of the caller: its name, and its roles in the group.
func CallerType() *lang.ObjectType {
	return &lang.ObjectType{
		Name: CallerName, Shape: callerShape,
		Fields: []lang.Type{{Kind: lang.KString}, {Kind: lang.KList, Elem: &lang.Type{Kind: lang.KString}}},
	}
}

// These are read-only.
var (
	callerShape = value.NewShape(CallerName, []string{"name", "roles"})
	userShape   = value.NewShape(CallerName, []string{"name", "roles", "user", "claims"})
	noClaims, _ = value.FromJSON([]byte("{}"))
)

// Caller returns the value of the caller. An unauthenticated caller has no name.
func Caller(name string, roles []string) value.Value {
	list := make([]value.Value, len(roles))
	for i, r := range roles {
		list[i] = value.OfString(r)
	}
	return value.OfObject(callerShape, []value.Value{value.OfString(name), value.OfList(list)})
}

// CallerTypeIn returns the type of the caller in a version of the language.
func CallerTypeIn(language uint32) *lang.ObjectType {
	t := CallerType()
	if language >= lang.UpkeepVersion {
		text := lang.Type{Kind: lang.KString}
		t.Shape, t.MayLack = userShape, "user"
		t.Fields = append(t.Fields, lang.Type{Kind: lang.KString, Nullable: true}, lang.Type{Kind: lang.KMap, Key: &text, Elem: &lang.Type{Kind: lang.KJSON}})
	}
	return t
}

// WithUser adds a user and its claims to the value of a caller. Either may be empty. claims is a JSON object.
func WithUser(caller value.Value, user, claims string) value.Value {
	fields := []value.Value{caller.Field(0), caller.Field(1), {}, noClaims}
	if user != "" {
		fields[2] = value.OfString(user)
	}
	if claims != "" {
		if object, _ := value.FromJSON([]byte(claims)); object.Kind() == value.Map {
			fields[3] = object
		}
	}
	return value.OfObject(userShape, fields)
}

// CallerIn gives the value of a caller the type that it has in a version of the language.
func CallerIn(language uint32, caller value.Value) value.Value {
	switch wanted := language >= lang.UpkeepVersion; {
	case caller.IsNull() || wanted == (len(caller.Shape().Fields) > 2):
		return caller
	case wanted:
		return WithUser(caller, "", "")
	}
	return value.OfObject(callerShape, []value.Value{caller.Field(0), caller.Field(1)})
}

// SetCaller sets the caller in the frame of a run if the program may use it.
func (p *Program) SetCaller(f *lang.Frame, caller value.Value) {
	if p.SeesCaller {
		f.Slots[callerSlot] = CallerIn(p.language, caller)
	}
}
