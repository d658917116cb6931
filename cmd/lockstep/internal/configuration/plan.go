package configuration

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/rogpeppe/go-internal/diff"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/internal/schemaplan"
	"lockstep/cmd/lockstep/schemachange"
	"lockstep/engine/access"
	"lockstep/engine/lang"
	"lockstep/engine/program"
	"lockstep/router/api"
	"lockstep/router/client"
)

// Options say what a plan may do.
type Options struct {
	AllowDrops   bool // schema changes may drop, delete and convert data
	RefuseBreaks bool // schema changes must break nothing
	AllowLifts   bool // policies and labels may end a require for a group's copies
	// Nodes or Copies replace those of each group's file, because a folder may be for several clusters.
	Nodes  []string
	Copies int
	// OverrulePolicy lets new groups start on nodes that the policy for copy excludes.
	OverrulePolicy bool
	// Lenient skips what the cluster refuses, except for groups and schemas. Nodes for development lack
	// the labels, secrets and targets of production.
	Lenient bool
	// OnlyCompare makes a plan for Drift, which can't be applied. It sends no dry runs, so it needs only the right to read.
	OnlyCompare bool
	// SkipHidden lets a comparison pass although the caller can't read some values.
	SkipHidden bool
	// Language is a version to which the groups with a schema in the folder switch, or 0. None goes back.
	Language uint32
	// Rebind has the roles whose names get their present meaning.
	Rebind []string
	// ClusterFlags make a proposed command reach the same cluster.
	ClusterFlags []string
}

// The values of Change.Status.
const (
	statusPlanned = "planned"
	statusRefused = "refused" // so nothing is applied
	statusSkipped = "skipped" // it needs something that no folder has, but the rest is applied
	statusApplied = "applied"
	statusFailed  = "failed"
)

// Change creates or updates one object.
type Change struct {
	Ref
	File     string          `json:"file"`
	Action   string          `json:"action"` // create or update
	Status   string          `json:"status"`
	Reason   string          `json:"reason,omitempty"` // why it is refused, skipped or failed
	Diff     string          `json:"diff,omitempty"`   // of the normal forms in YAML
	Plan     *api.SchemaPlan `json:"plan,omitempty"`
	Warnings []string        `json:"warnings,omitempty"`
	// Language is the version to which a schema's group switches, or 0.
	Language uint32 `json:"language,omitempty"`
	// Meanwhile says how the object is restricted while earlier changes are made.
	Meanwhile string `json:"meanwhile,omitempty"`

	was, is *object // was is nil for a new object
	// send makes the change, and returns the node's warnings.
	send  func(context.Context) ([]string, error)
	shown int // the number of warnings that the plan had

	guard   *guard // nil if it needs none
	etag    string // of the form that this run has stored
	touched bool   // the object may no longer be what the plan saw

	// These are for an existing role.
	boundMillis int64        // from when its names have their meaning
	interim     *access.Role // what its guard stores
}

// warn adds the warnings that the change doesn't have yet.
func (c *Change) warn(warnings ...string) {
	for _, text := range warnings {
		if !slices.Contains(c.Warnings, text) {
			c.Warnings = append(c.Warnings, text)
		}
	}
}

// Plan is the difference between a folder and a cluster. Apply notes its results in it.
type Plan struct {
	Changes       []*Change  `json:"changes"` // in the order of applying
	Unchanged     int        `json:"unchanged"`
	OnlyInCluster []Leftover `json:"only_in_cluster"`
	Warnings      []string   `json:"warnings"`
	// NotCompared has the objects with values that the caller can't read. They don't count as unchanged.
	NotCompared []Unchecked `json:"not_compared,omitempty"`

	cluster *cluster
	folder  objects
	series  []*object // the folder's group files with a count
	o       Options
	env     *lang.Env
	schemas map[string]*program.Compiled // by group, as they will be; nil if unknown
	changed map[string]bool              // the groups that get another schema

	misplaced []string // the groups whose copies differ from their files
}

// skip is the reason for statusSkipped.
type skip struct{ error }

// NewPlan compares a folder with a cluster, and checks each change. If some are refused, it returns
// both the plan and their errors.
func NewPlan(ctx context.Context, cl *client.Client, f *Folder, o Options) (_ *Plan, err error) {
	p := &Plan{
		Changes: []*Change{}, OnlyInCluster: []Leftover{}, Warnings: []string{},
		folder: f.objects, series: f.series, o: o, schemas: map[string]*program.Compiled{}, changed: map[string]bool{},
	}
	if p.env, err = lang.NewEnv(); err != nil {
		return nil, err
	}
	if err := p.checkRebind(); err != nil {
		return nil, err
	}
	if err := p.read(ctx, cl); err != nil {
		return nil, err
	}
	for _, file := range f.others {
		p.Warnings = append(p.Warnings, file+" is left out, because its name doesn't end in .yaml, .yml or .json")
	}
	if err := p.checkSeries(); err != nil {
		return nil, err
	}
	var refused refusals
	for _, is := range f.objects.sorted() {
		if err := p.add(ctx, is); cli.ExitCode(err) == cli.ExitUnavailable {
			return nil, err
		} else if err != nil {
			refused.add(is, err)
		}
	}
	if refused.errs == nil && !o.OnlyCompare {
		if err := p.arrangeRoles(ctx); err != nil {
			refused.add(nil, err)
		}
	}
	p.arrangeSwitches()
	p.arrangeCopyPolicies()
	p.warnOfPauses()
	for _, was := range p.cluster.objects.sorted() {
		if f.objects[was.key()] == nil {
			p.OnlyInCluster = append(p.OnlyInCluster, p.leftover(was))
		}
	}
	if err := refused.joined(); err != nil {
		return p, fmt.Errorf("nothing was changed:\n%w", err)
	}
	return p, nil
}

// read gets the cluster's objects. It needs only the groups that the folder names.
func (p *Plan) read(ctx context.Context, cl *client.Client) (err error) {
	if p.cluster, err = readCatalog(ctx, cl); err != nil {
		return err
	}
	if p.cluster.readOnly() && !p.o.OnlyCompare {
		return errNeedsAdmin
	}
	unread, err := p.cluster.readGroups(ctx, p.folder.groups())
	for _, group := range unread {
		p.Warnings = append(p.Warnings, "the group "+group+" doesn't answer, so its consumers and tasks are not listed")
	}
	return err
}

// errNoChange means that an object differs only in what can't be applied.
var errNoChange = errors.New("no change")

// add plans one object.
func (p *Plan) add(ctx context.Context, is *object) error {
	was := p.cluster.objects[is.key()]
	var unchecked []string
	if was != nil && p.cluster.readOnly() {
		was, unchecked = was.assume(is)
	}
	if unchecked != nil {
		p.NotCompared = append(p.NotCompared, Unchecked{is.Ref, unchecked})
	}
	is, missing := is.unmask(was)
	if is.Kind == kindGroup {
		is = p.placed(p.adopted(is, was), was)
	}
	if was != nil && p.matches(was, is) && !p.rebinds(is.Ref) && !p.switches(is.Ref) {
		if unchecked == nil {
			p.Unchanged++
		}
		if group, _, _ := is.consumer(); is.Kind == kindConsumer && p.changed[group] {
			_, err := p.checkConsumer(is) // the new schema may lack what it needs
			return err
		}
		return nil
	}
	c := &Change{Ref: is.Ref, File: is.file, Action: "update", Status: statusPlanned, was: was, is: is}
	if was == nil {
		c.Action = "create"
	}
	if was != nil || is.Kind != kindSchema { // a new schema is long, and all in its file
		c.Diff = difference(shownPair(was, is))
	}
	err := p.check(ctx, c, missing)
	if errors.Is(err, errNoChange) {
		p.Unchanged++
		return nil
	}
	p.Changes, c.shown = append(p.Changes, c), len(c.Warnings)
	if _, skipped := errors.AsType[skip](err); skipped || p.tolerates(c, err) {
		c.Status, c.Reason = statusSkipped, err.Error()
		return nil
	} else if err != nil {
		c.Status, c.Reason = statusRefused, err.Error()
	}
	return err
}

// matches reports whether an object needs no change. The order of a schema's keys is no drift, because not every group stores it.
func (p *Plan) matches(was, is *object) bool {
	return was.sameAs(is) || p.o.OnlyCompare && was.sameSchema(is)
}

// check prepares a change. missing has the pointers of the hidden values that the cluster lacks.
func (p *Plan) check(ctx context.Context, c *Change, missing []string) error {
	if p.o.OnlyCompare {
		return nil
	}
	if err := p.checkSettled(c); err != nil {
		return err
	}
	err := map[string]func(context.Context, *Change) error{
		kindGroup: p.group, kindSchema: p.schema, kindRole: p.role, kindPolicy: p.policy, kindConsumer: p.consumer, kindTask: p.task,
	}[c.key().Kind](ctx, c)
	if err == nil && missing != nil {
		const lacking = "the value is %s, and the cluster doesn't have it at this place or for this host: write it, or use a secret of the nodes"
		err = skip{c.is.wrong(missing[0], lacking, hidden)}
	}
	if reason, skipped := errors.AsType[skip](err); skipped && c.guard != nil {
		return fmt.Errorf("%w; the %s can't change without it", reason.error, c.guard.against[0])
	}
	return err
}

func (p *Plan) tolerates(c *Change, err error) bool {
	return p.o.Lenient && c.Kind != kindGroup && c.Kind != kindSchema && cli.ExitCode(err) == cli.ExitRefused
}

// difference returns a unified difference without line numbers, which would not be those of the file.
func difference(before, after []byte) (text string) {
	var b strings.Builder
	for i, line := range slices.Collect(strings.Lines(string(diff.Diff("", before, "", after)))) {
		if strings.HasPrefix(line, "@@") {
			line = " …\n"
		}
		if i > 3 { // after the header
			b.WriteString(line)
		}
	}
	return b.String()
}

func (p *Plan) with(status string) (list []*Change) {
	return slices.DeleteFunc(slices.Clone(p.Changes), func(c *Change) bool { return c.Status != status })
}

// Pending counts the changes that Apply would make.
func (p *Plan) Pending() int { return len(p.with(statusPlanned)) }

// Apply makes the changes, and calls done after each. It stops at a failure, unless the cluster has only
// refused a consumer, task or mirror. Nothing depends on those.
func (p *Plan) Apply(ctx context.Context, a *cli.App, done func(*Change)) error {
	var failures []error
	for _, c := range p.with(statusPlanned) {
		err := p.apply(ctx, a, c)
		c.Status = statusApplied
		if ctx.Err() == nil && p.tolerates(c, err) {
			c.Status, c.Reason = statusSkipped, err.Error()
		} else if err != nil {
			c.Status, c.Reason, failures = statusFailed, err.Error(), append(failures, err)
		}
		done(c)
		if c.Status == statusFailed && (cli.ExitCode(err) != cli.ExitRefused || slices.Index(kinds, c.Kind) < slices.Index(kinds, kindConsumer)) {
			break
		}
	}
	failures = append(failures, p.retreat(ctx)...)
	if failures != nil {
		return fmt.Errorf("%d of %s were applied; you can repeat the command:\n%w", len(p.with(statusApplied)), cli.Counted(len(p.Changes), "change"), errors.Join(failures...))
	}
	return nil
}

// apply makes one change, behind the guards that it needs.
func (p *Plan) apply(ctx context.Context, a *cli.App, c *Change) error {
	stop := a.Waiting("preparing the " + c.String())
	err := p.prepare(ctx, c)
	stop()
	if err != nil {
		return err
	}
	if c.Kind == kindSchema {
		stop = schemachange.ShowProgress(ctx, a, p.cluster.cl, c.Name, false)
	} else {
		stop = a.Waiting("applying the " + c.String())
	}
	defer stop()
	warnings, err := c.send(ctx)
	c.touched = !leftAsPlanned(err)
	c.warn(warnings...)
	return c.is.refusal(err)
}

// LeftOut returns an error if objects are skipped, because the cluster then differs from the folder.
func (p *Plan) LeftOut() error {
	var reasons []string
	for _, c := range p.with(statusSkipped) {
		if !slices.Contains(reasons, c.Reason) { // the file of a series has it for each group
			reasons = append(reasons, c.Reason)
		}
	}
	if reasons != nil {
		return fmt.Errorf("%s can't be applied:\n%s", cli.Counted(len(reasons), "file"), strings.Join(reasons, "\n"))
	}
	return nil
}

// Remarks returns the warnings and what is skipped, for a user who hasn't seen the plan.
func (p *Plan) Remarks() []string {
	lines := slices.Clone(p.Warnings)
	for _, c := range p.with(statusSkipped) {
		lines = append(lines, "left out the "+c.String()+": "+c.Reason)
	}
	return lines
}

// Question asks for consent. It repeats the losses, because a long plan may have hidden them.
func (p *Plan) Question() *cli.Destruction {
	d := &cli.Destruction{Does: "makes " + cli.Counted(p.Pending(), "change"), Name: "yes", NeedsYes: true, Passing: true}
	for _, c := range p.Changes {
		for _, loss := range schemaplan.Losses(c.Plan) {
			d.Parts = append(d.Parts, c.Name+" loses "+loss)
		}
	}
	return d
}

// Write shows the plan to people.
func (p *Plan) Write(w io.Writer) {
	shown := shownDetails{}
	for _, c := range p.Changes {
		state := ""
		if c.Status != statusPlanned {
			state = ": " + c.Status
		}
		details := p.details(c)
		if first := shown.sameAs(c, details); first != "" {
			state += ", like " + first
			details = ""
		}
		fmt.Fprintf(w, "%s %s (%s)%s\n%s", c.Action, c, c.File, state, details)
	}
	for _, r := range p.OnlyInCluster {
		fmt.Fprintln(w, r.line())
	}
	for _, u := range p.NotCompared {
		fmt.Fprintf(w, "not compared: %s\n", u)
	}
	writeEach(w, "warning: ", p.Warnings)
	fmt.Fprintf(w, "%d to change, %d unchanged", p.Pending(), p.Unchanged)
	if p.NotCompared != nil {
		fmt.Fprintf(w, ", %d not fully compared", len(p.NotCompared))
	}
	fmt.Fprintln(w)
}

// details returns the lines below the title of a change.
func (p *Plan) details(c *Change) string {
	w := new(strings.Builder)
	if c.Language != 0 {
		fmt.Fprintf(w, "  switches to language %d\n", c.Language)
	}
	if c.Plan != nil {
		writeEach(w, "", schemaplan.Lines(c.Plan, true))
	}
	if c.Status == statusSkipped && p.o.Lenient { // otherwise LeftOut tells it
		fmt.Fprintln(w, "  because  "+c.Reason)
	}
	if c.guard != nil {
		fmt.Fprintf(w, "  while    the %s changes, %s\n", c.guard.against[0], c.Meanwhile)
	}
	writeEach(w, "  warns    ", c.Warnings)
	for line := range strings.Lines(c.Diff) {
		fmt.Fprint(w, "    "+line)
	}
	return w.String()
}

// WriteResult shows how a change has ended.
func (c *Change) WriteResult(w io.Writer) {
	switch c.Status {
	case statusApplied:
		fmt.Fprintf(w, "%sd %s\n", c.Action, c)
	case statusSkipped:
		fmt.Fprintf(w, "skipped %s: %s\n", c, c.Reason)
	default:
		fmt.Fprintf(w, "%s failed\n", c)
	}
	writeEach(w, "  warns    ", c.Warnings[c.shown:])
}
