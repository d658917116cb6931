package backup

import (
	"bytes"
	"encoding/json"
	"maps"
	"reflect"
	"slices"

	"lockstep/router/api"
	"lockstep/router/callers"
	"lockstep/router/node/admin"
	"lockstep/router/node/catalog"
)

// takeSettings gives a spec the recorded settings and labels. If it declines them, the result has their names.
// recorded is empty if they are unknown.
func takeSettings(spec *api.RestoreSpec, recorded string, cat *catalog.Catalog) (leftOut []string, err error) {
	refuse := func(detail, remedy string) ([]string, error) {
		return nil, &api.Problem{Code: "invalid", Group: spec.Name, Detail: detail + ": " + remedy + ", and then use lockstep group settings; nothing was made"}
	}
	was, settings, err := parseRecorded(recorded)
	if (recorded == "" || was.SettingsUnknown) && spec.WithSettings {
		return refuse("the recording doesn't have the group's settings, because it is from before format 8, was salvaged or was exported without them",
			"restore it without them")
	}
	keeps := recorded != "" && !spec.DefaultSettings
	if keeps && err != nil {
		return refuse("the recording's settings can't be read", "give --default-settings (settings=false)")
	}
	if keeps {
		spec.Settings, spec.Labels = settings, was.Labels
		if was.SettingsUnknown {
			spec.Settings = admin.SettingsOfNewGroup(cat, spec.GroupSpec)
		}
		return nil, nil
	}
	spec.Settings = admin.SettingsOfNewGroup(cat, spec.GroupSpec)
	maps.DeleteFunc(settings, func(key string, value any) bool { return reflect.DeepEqual(value, spec.Settings[key]) })
	leftOut = slices.Sorted(maps.Keys(settings))
	onlyReserved := len(was.Labels) == 1 && callers.IsReserved(was.Labels) // that label is never left out
	if len(was.Labels) > 0 && !onlyReserved {
		leftOut = append(leftOut, "labels")
	}
	return leftOut, nil
}

// parseRecorded reads a recording's settings with exact numbers. An empty text has none.
func parseRecorded(recorded string) (was catalog.Recorded, settings map[string]any, err error) {
	if recorded == "" {
		return was, nil, nil
	}
	err = json.Unmarshal([]byte(recorded), &was)
	if err != nil || was.Settings == nil {
		return was, nil, err
	}
	d := json.NewDecoder(bytes.NewReader(was.Settings))
	d.UseNumber()
	err = d.Decode(&settings)
	return was, settings, err
}

// hasCatalogRows reports whether a recording is of a catalog, or of a group that comes from one. Such rows
// have the hashes of tokens, the variables of tasks and the audit log.
func hasCatalogRows(group, recorded string) bool {
	var was catalog.Recorded
	_ = json.Unmarshal([]byte(recorded), &was) // a recording without settings has no labels
	return group == catalog.SystemGroup || callers.IsReserved(was.Labels)
}
