package heal

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"

	"lockstep/router/api"
)

// storyRound is the time between two decisions of a story.
const storyRound = 10 * time.Second

// TestStories replays the transcripts in testdata.
//
//	cluster   begins anew, and then reads lines like change
//	change    each line is one of the changes below
//	policy    applies a document
//	next      shows all steps, and carries out none
//	run TIME  shows the steps that change something, and where the copies are in the end
func TestStories(t *testing.T) {
	compiler := newCompiler(t)
	datadriven.Walk(t, "testdata", func(t *testing.T, path string) {
		var w *world
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			switch d.Cmd {
			case "cluster":
				w = newWorld(t, compiler)
				fallthrough
			case "change":
				for line := range strings.Lines(d.Input) {
					w.change(t, strings.Fields(line))
				}
				w.decide()
			case "policy":
				w.apply(t, d.Input)
			case "next":
				return lines(w.decide())
			case "run":
				return w.run(t, d.CmdArgs[0].Key)
			default:
				t.Fatalf("unknown command %s", d.Cmd)
			}
			return ""
		})
	})
}

func (w *world) change(t *testing.T, words []string) {
	verb, args := words[0], words[1:]
	switch verb {
	case "nodes": // NAME[:ZONE]...
		for _, arg := range args {
			name, zone, _ := strings.Cut(arg, ":")
			w.addNode(name, zone)
		}
	case "groups": // NAME,... MODE NODE...
		for name := range strings.SplitSeq(args[0], ",") {
			w.addGroup(name, args[1], args[2:])
		}
	case "standby": // GROUP NODE
		g := w.group(args[0])
		g.Copies = append(g.Copies, Copy{Node: args[1], Kind: api.KindStandby})
	case "move": // GROUP FROM TO, by an operator
		g := w.group(args[0])
		g.Copies = append(g.Copies, Copy{Node: args[2], Kind: api.KindData, Joining: true, Replaces: args[1]})
	case "large": // GROUP
		w.group(args[0]).Bytes = 30 * gib
	case "small":
		w.group(args[0]).Bytes = 1 << 20
	case "remove": // GROUP NODE
		w.group(args[0]).on(args[1]).Leaving = true
	case "halt":
		w.Halt = Obstacle{}
		if len(args) > 0 {
			w.Halt = Obstacle{Why: strings.Join(args, " "), Do: "resume"}
		}
	case "election":
		w.watch = Watch{}
	default: // STATE[=VALUE] NODE...
		for _, name := range args {
			w.changeNode(t, w.node(name), verb)
		}
	}
}

func (w *world) changeNode(t *testing.T, n *Node, state string) {
	key, value, _ := strings.Cut(state, "=")
	number, _ := strconv.ParseFloat(value, 64)
	switch key {
	case "silent", "back":
		n.Answers = key == "back"
	case "drained", "undrained":
		n.Drained = key == "drained"
	case "emptied":
		n.Drained, n.Emptied = true, true
	case "dedicated":
		n.Dedicated = value
	case "frozen":
		w.frozen[n.Name] = true
	case "closed":
		w.closed[n.Name] = true
	case "full":
		n.DiskLow = true
	case "disk":
		n.Disk.Total = int64(number * gib)
	case "cpu":
		n.CPU = number
	case "version":
		n.Version = value
	case "misses":
		w.cut[n.Name] = strings.Split(value, ",")
	case "hears":
		w.heard[n.Name] = true
	case "active", "passive":
		n.Site, n.Passive = value, key == "passive"
	case "tier":
		n.Labels[key] = value
	default:
		t.Fatalf("unknown change %s", state)
	}
}

func (w *world) run(t *testing.T, length string) string {
	d, err := time.ParseDuration(length)
	if err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	for passed := storyRound; passed <= d; passed += storyRound {
		for _, s := range w.round(storyRound) {
			if s.Do != Finish {
				fmt.Fprintf(&out, "after %s: %s\n", passed, s)
			}
		}
	}
	for _, g := range w.Groups {
		fmt.Fprintf(&out, "%s is on", g.Name)
		for _, o := range g.Copies {
			fmt.Fprint(&out, " ", o.Node)
		}
		out.WriteString("\n")
	}
	return out.String()
}

func lines(steps []Step) string {
	if steps == nil {
		return "nothing"
	}
	var out strings.Builder
	for _, s := range steps {
		fmt.Fprintln(&out, s)
	}
	return out.String()
}
