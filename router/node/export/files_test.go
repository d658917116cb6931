package export

import (
	"testing"

	"lockstep/engine/access"
	"lockstep/engine/file"
	"lockstep/router/node/nodetest"
	"lockstep/router/node/replica"
)

func TestADemotedAdminsFeedEndsRatherThanHideVersions(t *testing.T) {
	env, who := nodetest.Process(t).Env, access.Who{Name: "ann", Token: "t"}
	for f, ends := range map[*feedFilter]bool{
		{all: true, messages: true}:                    true,
		{topics: []string{file.Topic}, messages: true}: true,
		{topics: []string{"news"}, messages: true}:     false,
	} {
		for _, role := range []string{access.Admin, access.Writer} {
			table := access.Table{On: true, Callers: []access.Caller{{ID: who.Token, Name: who.Name, Roles: []string{role}}}}
			f.rules = &replica.Rules{Judge: access.NewJudge(&table, nil, env, true)}
			if err := f.refreshFiles(who, 0); (err != nil) != (ends && role == access.Writer) {
				t.Errorf("the topics %v as %s: %v", f.topics, role, err)
			}
		}
	}
}
