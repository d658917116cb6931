package catalog

import (
	"lockstep/engine/value"
	"lockstep/router/windows"
)

// Windows reads the group's setting from this node's copy of the catalog; nil
// where it has none.
func (cs *Store) Windows(group string) (*windows.Windows, error) {
	sys := cs.source.Load()
	if sys == nil || group == SystemGroup || sys.State.Compiled() == nil {
		return nil, nil
	}
	v, err := sys.State.View()
	if err != nil {
		return nil, err
	}
	defer v.Close()
	row, err := v.Row("groups", []string{group})
	if err != nil || row.IsNull() {
		return nil, err
	}
	setting := member(Field(row, "settings"), "update_windows")
	if setting.IsNull() {
		return nil, nil
	}
	w, problems := windows.Parse(value.AppendJSON(nil, setting))
	if problems != nil {
		// They were checked when they were set; what is not understood refuses nobody.
		cs.Self.Log.Error("the update windows of a group are not understood, and refuse nothing", "group", group, "error", problems[0])
		return nil, nil
	}
	if len(w.All()) == 0 {
		return nil, nil
	}
	return w, nil
}
