package join

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/monitor"
)

// labelsSubject has, in a node's report, the configured values of the labels that don't apply. A dropped one is empty.
const labelsSubject = "labels"

// ownLabels returns the configured labels that this node may have.
func (jn *Joiner) ownLabels() map[string]string {
	cat, configured := jn.Catalog.Current(), jn.Self.Config.Labels
	row, _ := cat.Node(jn.Self.ID)
	labels, kept := jn.Placer.LabelsAtRestart(cat, row, configured)
	refused := map[string]string{}
	for _, name := range kept {
		refused[name] = configured[name]
	}
	jn.refusedLabels.Store(&refused)
	return labels
}

// recordLabels puts a restart's change of labels into the audit log, like one by lockstep node set.
func (jn *Joiner) recordLabels(row catalog.Node, labels map[string]string) {
	jn.Self.Log.Warn("the configuration changes this node's labels", "from", pairs(row.Configured), "to", pairs(labels))
	jn.Audit.End(api.Action{
		Time: jn.Self.Clock.Now().UTC(), Action: "restart with other labels", Status: http.StatusOK,
		Target: strings.TrimSpace(row.Name + " " + pairs(labels)), Detail: "it had: " + pairs(row.Configured),
	})
}

func pairs(labels map[string]string) string {
	var list []string
	for _, name := range slices.Sorted(maps.Keys(labels)) {
		list = append(list, name+"="+labels[name])
	}
	return strings.Join(list, ",")
}

// ReportLabels tells the other nodes which of this node's configured labels don't apply.
func (jn *Joiner) ReportLabels(r *monitor.NodeReport) {
	if refused := jn.refusedLabels.Load(); refused != nil && len(*refused) > 0 {
		r.Subjects[labelsSubject], _ = json.Marshal(refused) // strings can't fail
	}
}

// LabelTroubles names the nodes that report such labels.
func LabelTroubles(reports []monitor.NodeReport) (troubles []api.Trouble) {
	for _, r := range reports {
		var refused map[string]string
		if json.Unmarshal(r.Subjects[labelsSubject], &refused) != nil { // most nodes report nothing
			continue
		}
		names := strings.Join(slices.Sorted(maps.Keys(refused)), ", ")
		troubles = append(troubles, api.Trouble{
			Severity: api.Warning, Node: r.Name,
			What:    fmt.Sprintf("the configuration of %s changes or drops its label %s, which would let it store data that a policy keeps from it", r.Name, names),
			Affects: "the label keeps its old value",
			Do:      fmt.Sprintf("correct the configuration and restart the node, or confirm the change: lockstep node set %s --label %s", r.Name, pairs(refused)),
		})
	}
	return troubles
}
