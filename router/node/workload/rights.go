package workload

import (
	"fmt"
	"slices"

	"lockstep/engine"
	"lockstep/engine/access"
	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/internal/upgrade"
)

// mayDefine returns why a definition must not be stored. open is config.OpenDeploy.
//
// An admin of one group is not enough: a deployed program can read the node's recovery token, and
// the node's secrets belong to no group.
func mayDefine(cat *catalog.Catalog, put api.TaskPut, open bool) error {
	d, on, restricted := put.Definition, cat.Directory().On, restricts(cat, put.By)
	refuse := func(code, detail string) error {
		return &api.Problem{Code: code, Group: d.Group, Detail: detail}
	}
	switch {
	case !d.Privileged():
	case restricted && !put.By.Admin:
		return refuse("forbidden", api.TaskNeedsAdmin)
	case restricted && put.By.Session:
		return refuse("forbidden", "a session can't define a task with a role, env, secrets or a program, which would outlast it: use the caller's own token")
	case cat.Format < engine.FormatGuards:
		return refuse("invalid", upgrade.Refusal("a task's role, env, secrets and program need", engine.FormatGuards))
	case d.RunsAnyCode() && !on && !open:
		return refuse("forbidden", "a task with a program or env can run any code, so it needs authentication: run lockstep auth enable, or try it with lockstep dev --allow-deploy")
	}
	return mayReplace(cat, put.Name, put.By)
}

// restricts reports whether an author has only the rights of its roles.
func restricts(cat *catalog.Catalog, by api.TaskAuthor) bool {
	return cat.Directory().Restricts(access.Who{Name: by.Name, Token: by.Token})
}

// mayReplace returns why a caller must not change or delete a stored task.
func mayReplace(cat *catalog.Catalog, name string, by api.TaskAuthor) error {
	row, ok := cat.Task(name)
	if !ok || by.Admin || !restricts(cat, by) {
		return nil
	}
	if !slices.ContainsFunc(row.Versions(), func(v catalog.TaskVersion) bool { return v.Definition.Privileged() }) {
		return nil
	}
	return &api.Problem{Code: "forbidden", Group: row.Group, Detail: fmt.Sprintf(
		"the task %s has a role, env, secrets or a program, so only an admin of the whole cluster may change or delete it: use a token with the role admin", name)}
}

// accessWarnings says if the cluster will refuse a task's command. The receiver of a webhook has its own token.
func accessWarnings(cat *catalog.Catalog, put api.TaskPut) []string {
	d := put.Definition
	if d.Run == nil {
		return nil
	}
	return cat.Directory().CommandWarnings(cat.TaskCaller(catalog.Task{Name: put.Name, Group: d.Group}, d.Role))
}
