package backup

import (
	"bytes"
	"encoding/json"
	"maps"
	"reflect"
	"slices"

	"lockstep/router/api"
	"lockstep/router/callers"
	"lockstep/router/node/catalog"
)

// takeSettings gives a spec the recorded settings and labels if it wants them. Otherwise it returns
// their names. recorded is empty if they are unknown.
func takeSettings(spec *api.RestoreSpec, recorded string) (leftOut []string, err error) {
	refuse := func(detail string) ([]string, error) {
		return nil, &api.Problem{Code: "invalid", Group: spec.Name, Detail: detail + ": restore it without them, and then use lockstep group settings; nothing was made"}
	}
	if recorded == "" && spec.WithSettings {
		return refuse("the recording doesn't have the group's settings, because it is from before format 8 or was exported without settings=true")
	} else if recorded == "" {
		return nil, nil
	}
	var was catalog.Recorded
	var settings map[string]any
	if err = json.Unmarshal([]byte(recorded), &was); err == nil && was.Settings != nil {
		d := json.NewDecoder(bytes.NewReader(was.Settings))
		d.UseNumber()
		err = d.Decode(&settings)
	}
	switch {
	case spec.WithSettings && err != nil:
		return refuse("the recording's settings can't be read")
	case spec.WithSettings:
		spec.Settings, spec.Labels = settings, was.Labels
		return nil, nil
	}
	maps.DeleteFunc(settings, func(key string, value any) bool { return reflect.DeepEqual(value, spec.Settings[key]) })
	leftOut = slices.Sorted(maps.Keys(settings))
	onlyReserved := len(was.Labels) == 1 && callers.IsReserved(was.Labels) // that label is never left out
	if len(was.Labels) > 0 && !onlyReserved {
		leftOut = append(leftOut, "labels")
	}
	return leftOut, nil
}

// hasCatalogRows reports whether a recording is of a catalog, or of a group that comes from one. Such rows
// have the hashes of tokens, the variables of tasks and the audit log.
func hasCatalogRows(group, recorded string) bool {
	var was catalog.Recorded
	_ = json.Unmarshal([]byte(recorded), &was) // a recording without settings has no labels
	return group == catalog.SystemGroup || callers.IsReserved(was.Labels)
}
