package catalog

import (
	"lockstep/engine/value"
	"lockstep/router/windows"
)

// Windows reads a group's update windows from this node's catalog. It returns nil if there are
// none.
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
		// They were validated when they were set. Unreadable windows must not block requests.
		cs.Self.Log.Error("the update windows of a group can't be read and are ignored", "group", group, "error", problems[0])
		return nil, nil
	}
	if len(w.All()) == 0 {
		return nil, nil
	}
	return w, nil
}
