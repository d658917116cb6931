package clusterroutes

import (
	"testing"

	"go.uber.org/goleak"

	"lockstep/router"
	"lockstep/router/api"
	"lockstep/router/testkit/described"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func TestEveryMemberIsDescribed(t *testing.T) {
	description, err := described.New(router.OpenAPI())
	if err == nil {
		err = description.CheckMembers(map[string]any{
			"LogEnds": api.LogEnds{}, "LogEnd": api.LogEnd{}, "ClusterBackup": api.ClusterBackup{}, "ClusterRestore": api.ClusterRestore{}, "RestoreStep": api.RestoreStep{},
			"BackupPurge": api.BackupPurge{}, "FullBackup": api.FullBackup{}, "ClusterFolder": api.ClusterFolder{}, "SavedLog": api.SavedLog{},
		})
	}
	if err != nil {
		t.Error(err)
	}
}
