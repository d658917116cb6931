package main

import (
	"fmt"
	"strings"
	"testing"
)

// The page's command restores the cluster, and the new cluster's overview says that it is paused.
func TestSlowTheConsoleShowsTheClustersBackup(t *testing.T) {
	t.Parallel()
	v, dir := openBrowser(t), t.TempDir()
	env := []string{"LOCKSTEP_BACKUP_DIR=" + dir, "LOCKSTEP_BACKUP_CLUSTER=continuous"}
	original, _ := newNodes(t, env, "n1")
	ready(t, original.servers)
	original.create("1")
	v.load("http://" + original.servers + "/console/#/backups")
	v.sees("#whole-cluster", "s old, from")
	v.sees("#whole-cluster", "continuously, by n1")
	v.sees("#whole-cluster pre", dir)
	v.sees("#whole-cluster", "Last good check")
	v.sees("#whole-cluster dd code", dir)
	v.open("#/") // the list of folders is seldom refreshed
	v.open("#/backups")
	v.sees("#cluster-folders", "current")
	// The command is complete as soon as the folders are shown. It doesn't wait for the next status.
	shown := v.evaluate("the command", `return document.querySelector("#whole-cluster pre").innerText`)
	v.audit("cluster-backup")

	restored, _ := newNodes(t, env, "m1")
	must(t, strings.Fields(strings.Replace(shown, "ADDRESS", fmt.Sprint(restored.servers, " --timeout ", patience), 1))[1:]...)
	v.load("http://" + restored.servers + "/console/")
	v.sees(".troubles", "is paused")
	v.open("#/backups")
	v.sees("#whole-cluster", "lockstep cluster resume")
	v.audit("cluster-backup-off")
}
