package access_test

import (
	"fmt"
	"strings"
	"testing"

	"lockstep/engine/access"
	"lockstep/engine/lang"
	"lockstep/engine/program"
)

func TestAConditionOnFilesNeedsPrefixes(t *testing.T) {
	for _, files := range []string{`{when: "true"}`, `{read: [], write: [], when: "true"}`} {
		if _, problems := access.Parse([]byte("role: r\nfiles: " + files)); !strings.Contains(fmt.Sprint(problems), "the condition is for no files") {
			t.Errorf("%s: %v", files, problems)
		}
	}
}

func TestMayTopicAnswersForFiles(t *testing.T) {
	s, env := topicSchema(t)
	env, err := env.At(lang.NewestVersion)
	if err != nil {
		t.Fatal(err)
	}
	who := access.Who{Name: "ann", Token: "1"}
	for files, want := range map[string]bool{
		`{write: [a/]}`: true,
		`{write: [b/]}`: false,
		`{read: [a/]}`:  false,
		`{write: [a/], when: "caller.name == 'ann'"}`: true,
		`{write: [a/], when: "caller.name == 'bob'"}`: false,
	} {
		table := access.Table{On: true, Roles: []string{"role: r\nfiles: " + files}, Callers: []access.Caller{{ID: who.Token, Name: who.Name, Roles: []string{"r"}}}}
		if access.NewJudge(&table, s, env, true).MayTopic(who, 0, program.Use{File: "a/1", Right: program.FileWrite}) != want {
			t.Errorf("%s: want %t", files, want)
		}
	}
}
