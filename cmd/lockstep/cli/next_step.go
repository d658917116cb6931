package cli

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"lockstep/router/client"
)

// Steps that several problems share.
const (
	seeStatus   = "To see what is wrong: lockstep status"
	seeSchema   = "To see the schema: lockstep schema show GROUP"
	seeNodes    = "To see the nodes: lockstep node list"
	seeCopies   = "To see the copies: lockstep partition list GROUP"
	seeVersions = "To compare the versions of the nodes: lockstep node list"
	seeHelp     = "To see what the command takes: COMMAND --help"
	sendAgain   = "Run the command again. If that fails too: lockstep status"
	onlySender  = "Only its sender may send it again with the same id"
	allowTime   = "To wait longer, add --timeout with more time"
)

// nextSteps says what to type after each problem code. A step that says "add --flag" is only for
// commands with that flag, and one with ID only for problems with an id. The first that fits is shown.
var nextSteps = map[string][]string{
	"aborted":                {"To see the values of each step, add --dry-run --trace", "To see how it runs, add --explain", seeSchema},
	"malformed":              {seeHelp},
	"ambiguous":              {"To say which, add --group GROUP", "To list the tasks: lockstep task list"},
	"unauthenticated":        {"To send a valid token, add --token-file FILE. An admin makes one with: lockstep token create NAME --role ROLE", "An admin makes a new token with: lockstep token create NAME --role ROLE"},
	"forbidden":              {"Use another token, or ask an admin what your roles allow: lockstep role get ROLE"},
	"unknown_group":          {"To list the groups: lockstep group list"},
	"unknown_procedure":      {seeSchema},
	"unknown_table":          {seeSchema},
	"unknown_topic":          {"To list the topics: lockstep topic list GROUP"},
	"unknown_consumer":       {"To list the consumers: lockstep consumer list GROUP TOPIC"},
	"unknown_schedule":       {"To list the schedules: lockstep schedule list GROUP"},
	"unknown_call":           {"To list the delayed calls: lockstep later list GROUP"},
	"unknown_file":           {"To list the files: lockstep file list GROUP"},
	"unknown_transaction":    {"To get an outcome, send the same transaction again and add --id ID", onlySender + ". For another caller's id, an admin can add --owner NAME", onlySender + ": lockstep tx --help"},
	"unknown_revision":       {"To see the group's revision: lockstep group get GROUP"},
	"not_found":              {"To see what there is: LIST", seeHelp},
	"method_not_allowed":     {seeVersions},
	"already_exists":         {"Choose another name. To see those in use: LIST", seeHelp},
	"fenced":                 {"To see who holds the task: lockstep task list"},
	"row_held":               {"Run the command again. To see what holds the rows: lockstep hold list GROUP"},
	"contended":              {"Run the command again. To watch the load: lockstep top"},
	"results_changed":        {"Run the statements again. To watch the load: lockstep top"},
	"already_committed":      {"To see its outcome: lockstep tx GROUP --outcome ID", "Undo it with a new transaction: lockstep tx --help"},
	"lease_lost":             {"To get a new receipt: lockstep consumer receive GROUP TOPIC CONSUMER"},
	"topic_full":             {"To see which consumer is behind: lockstep consumer list GROUP TOPIC"},
	"group_full":             {"Messages count until their topic's retain ends. To see the quota: lockstep group settings GROUP"},
	"quota_exceeded":         {"To see the quota: lockstep group settings GROUP"},
	"upload_conflict":        {"Run the command again. To see other uploads: lockstep file uploads GROUP"},
	"not_failed":             {"To see its outcome: LIST", seeHelp},
	"schedule_not_ready":     {"To see whether it is paused or running: lockstep schedule list GROUP"},
	"change_in_progress":     {"Run the command again when the change has ended. To see it: lockstep status"},
	"drops_data":             {"To see what would be dropped: lockstep schema check GROUP FILE"},
	"breaks_dependants":      {"To see what would break: lockstep schema check GROUP FILE"},
	"lifts_require":          {"To see the policies: lockstep policy list"},
	"node_unavailable":       {"Start the node, or choose another: lockstep node list"},
	"node_draining":          {"To use the node again: lockstep node undrain NODE"},
	"node_dedicated":         {"Choose another node: lockstep node list"},
	"node_in_use":            {"To move its copies away: lockstep node drain NODE --partitions"},
	"in_doubt":               {"To see the unfinished transactions: lockstep status"},
	"quorum_present":         {seeCopies},
	"no_copy":                {"Start a node that has a copy, if one is left. " + seeCopies},
	"quorum_at_risk":         {"Bring other copies back first. " + seeCopies},
	"last_copy":              {"To add another copy first: lockstep partition add GROUP NODE"},
	"no_room":                {seeNodes},
	"policy_forbids":         {seeNodes},
	"too_few_nodes":          {seeNodes},
	"compacted":              {"To start at a later revision, add --from REVISION", "To see the group's revision: lockstep group get GROUP"},
	"changed":                {"Read it again, and repeat the command. " + seeHelp},
	"too_large":              {"Send it in smaller parts. " + seeHelp},
	"unsupported_encoding":   {seeVersions},
	"range_not_satisfiable":  {"To see the file's size: lockstep file list GROUP"},
	"checksum_mismatch":      {"Run the command again while nothing writes to the file"},
	"invalid":                {"To see the tables and procedures: SCHEMA", seeHelp},
	"idempotency_key_reused": {"Choose a new id. To see the outcome of this one: lockstep tx GROUP --outcome ID", "Run the command again with a new id"},
	"id_used":                {"If this was a retry, nothing is left to do. For new work, run the command again with a new id"},
	"id_expired":             {"Check whether its work was done. If it wasn't, run the command again with a new id"},
	"message_id_used":        {"Run the command again without that message. To see the messages: lockstep topic read --help"},
	"overloaded":             {"Run the command again later. To watch the load: lockstep top"},
	"header_too_large":       {"Check that the token file holds only the token. " + seeHelp},
	"internal":               {"To collect data for a bug report: lockstep debug bundle"},
	"not_implemented":        {seeVersions},
	"no_primary":             {sendAgain},
	"no_quorum":              {seeStatus},
	"unavailable":            {sendAgain},
	"starting":               {sendAgain},
	"draining":               {"To ask another node, add --server ADDR", sendAgain},
	"diverged":               {"To compare the copies: lockstep verify GROUP"},
	"held":                   {"To see what holds the group: lockstep status"},
	"behind":                 {"To accept an older answer, add --consistency local", seeCopies},
	"outcome_unknown": {
		"To get the outcome, within a day send the same transaction again and add --id ID",
		"It may have taken effect: check that before you run the command again. " + seeStatus,
	},
	"deadline_exceeded": {allowTime, sendAgain},
	"disk_full":         {"To see which disk is full: lockstep status"},
}

var (
	// namesStep matches a message that has its own command or flag to type.
	namesStep   = regexp.MustCompile(`\blockstep [a-z]|[ (]--[a-z]`)
	addedFlag   = regexp.MustCompile(`\badd --([a-z-]+)`)
	placeholder = regexp.MustCompile(`\b(GROUP|ID|COMMAND|LIST|SCHEMA)\b`)

	unknownFlag    = regexp.MustCompile(`^unknown flag: --(.+)`)
	countArguments = regexp.MustCompile(`^(accepts|requires) .* arg\(s\)`)
)

// report prints a command's error, and at most one more line that says what to type next.
func (a *App) report(cmd *cobra.Command, err error, code int) {
	text, next := errorText(cmd, err), ""
	switch output := cmd.Flag("output"); {
	case code == ExitUsage:
		next = usageStep(cmd, text)
	case text != "" && (output == nil || output.Value.String() != string(FormatJSON)):
		text, next = a.advise(cmd, err, text)
	}
	out := escaper{Unescaped(a.Err)}
	if text != "" {
		fmt.Fprintln(out, "lockstep:", withoutSecrets(text))
	}
	if next != "" {
		fmt.Fprintln(out, withoutSecrets(next))
	}
}

func usageStep(cmd *cobra.Command, text string) string {
	help := fmt.Sprintf("'%s --help' for usage.", cmd.CommandPath())
	if countArguments.MatchString(text) && cmd.HasParent() {
		return fmt.Sprintf("Write '%s %s', or run %s", cmd.Parent().CommandPath(), cmd.Use, help)
	}
	if unknown := unknownFlag.FindStringSubmatch(text); unknown != nil {
		var flags []string
		cmd.Flags().VisitAll(func(f *pflag.Flag) {
			if !f.Hidden {
				flags = append(flags, f.Name)
			}
		})
		if near := Closest(unknown[1], flags); near != "" {
			return "Did you mean --" + near + "? Run " + help
		}
	}
	return "Run " + help
}

// advise returns an error's text for people, and the next step.
func (a *App) advise(cmd *cobra.Command, err error, text string) (_, next string) {
	p, ok := errors.AsType[*client.Problem](err)
	if !ok {
		if name := a.ClosestName(cmd.Context(), nil, err); name != "" {
			text, next, _ = strings.Cut(text, "\n") // its own advice is for the case that the name is right
			return text, didYouMean(name, next)
		}
		return text, connectionStep(cmd, err)
	}
	text = strings.Replace(text, p.Error(), firstCauses(p).Error(), 1)
	if !namesStep.MatchString(text) {
		next = problemStep(cmd, p)
	}
	conn := ConnectionOf(cmd)
	if conn == nil {
		return text, next
	}
	cl, unusable := conn.Client()
	if unusable != nil {
		return text, next
	}
	defer cl.Close()
	ctx, cancel := context.WithTimeout(context.Background(), lookupTimeout)
	defer cancel()
	forAdmin := cmd.Flags().Changed("as-user") && !addedFlag.MatchString(next) // cl has only the user's rights
	if conn.identifies() && p.Code != "unauthenticated" && !forAdmin {
		next = fitToCaller(ctx, cl, p.Group, text, next)
	}
	if name := a.ClosestName(ctx, cl, err); name != "" {
		return text, didYouMean(name, next)
	}
	if p.Step == "" && p.Group != "" { // an abort's message is the user's own
		text = orderMissing(ctx, cl, p, cmd.Flags().Arg(1), orderLists(ctx, cl, p, text))
	}
	return text, next
}

func didYouMean(name, step string) string {
	return strings.TrimSpace("Did you mean " + name + "? " + step)
}

// problemStep returns the first step of a problem that fits the command.
func problemStep(cmd *cobra.Command, p *client.Problem) string {
	steps, known := nextSteps[p.Code]
	if p.Step != "" && p.Step != "caller" || strings.HasSuffix(p.Type, "/aborted") { // a step can abort with any code
		steps = nextSteps["aborted"]
	} else if p.Code == "forbidden" && cmd.Flags().Changed("as-role") {
		return "To see what the user's role allows: lockstep role get " + CommandLine(cmd.Flag("as-role").Value.String())
	} else if p.Code == "unknown_transaction" && cmd.Flags().Changed("owner") {
		steps = []string{"To check the owner's name: lockstep token list"}
	} else if p.Outcome == client.Unknown && !slices.Contains([]string{"unknown_transaction", "id_used", "id_expired", "internal"}, p.Code) {
		// A second run would get a new id.
		steps = nextSteps["outcome_unknown"]
	} else if cmd.Flags().Changed("stream") && p.Retryable { // a second run would repeat the lines that have committed
		steps = nextSteps["outcome_unknown"]
	} else if !known { // from a newer node, or a proxy
		steps = []string{seeStatus}
	}
	values := placeholders(cmd, p)
	for _, step := range steps {
		fits := true
		if flag := addedFlag.FindStringSubmatch(step); flag != nil {
			fits = canAdd(cmd, flag[1])
		}
		step = placeholder.ReplaceAllStringFunc(step, func(name string) string {
			fits = fits && values[name] != ""
			return values[name]
		})
		if fits {
			return step
		}
	}
	return ""
}

// placeholders returns the words for a step. A step doesn't fit if one of its words is missing.
func placeholders(cmd *cobra.Command, p *client.Problem) map[string]string {
	values := map[string]string{"GROUP": "GROUP", "COMMAND": cmd.CommandPath()}
	if p.Group != "" {
		values["GROUP"] = CommandLine(Plain(p.Group))
	}
	if p.ID != "" {
		values["ID"] = CommandLine(Plain(p.ID))
		if owner := cmd.Flag("owner"); owner != nil && owner.Value.String() != "" { // the id alone would name the user's own
			values["ID"] += " --owner " + CommandLine(Plain(owner.Value.String()))
		}
	}
	if p.Group != "" && slices.Contains([]string{"tx", "query", "sql", "changes", "import", "export"}, cmd.Name()) {
		values["SCHEMA"] = "lockstep schema show " + values["GROUP"]
	}
	if s := suspects(cmd, p); p.Code == "not_found" && len(s) > 0 && s[0].name == quotedName(p.Detail) {
		values["LIST"] = "lockstep " + strings.ToLower(s[0].kind) + " list"
	} else if cmd.HasParent() {
		for _, sibling := range cmd.Parent().Commands() {
			if sibling.Name() == "list" && sibling != cmd {
				required, _, _ := strings.Cut(sibling.Use, " [")
				values["LIST"] = cmd.Parent().CommandPath() + " " + strings.Replace(required, "GROUP", values["GROUP"], 1)
			}
		}
	}
	return values
}

// canAdd reports whether a command line would work with one more flag.
func canAdd(cmd *cobra.Command, flag string) bool {
	if flag == "dry-run" { // other commands have that flag, but no trace
		return cmd.Flag("trace") != nil && !slices.ContainsFunc([]string{"trace", "across", "stream", "commit", "abort", "outcome"}, cmd.Flags().Changed)
	}
	if flag == "id" && (cmd.Name() == "cancel" || slices.ContainsFunc([]string{"stream", "commit", "abort", "outcome", "batches"}, cmd.Flags().Changed)) {
		return false // it names an upload, or the command sends no single transaction
	}
	if (flag == "explain" || flag == "consistency") && cmd.Flags().Changed("write") {
		return false
	}
	if flag == "token-file" && cmd.Flags().Changed("token") || slices.Contains([]string{"token-file", "explain", "group"}, flag) && cmd.Flags().Changed(flag) {
		return false // the steps with other flags ask for another value
	}
	if flag == "owner" {
		return cmd.Flags().Changed("outcome")
	}
	return cmd.Flag(flag) != nil
}

// connectionStep returns the step for an error that is no answer of a node. Errors about the user's
// own files name their fix themselves.
func connectionStep(cmd *cobra.Command, err error) string {
	_, otherHost := errors.AsType[x509.HostnameError](err)
	_, stranger := errors.AsType[x509.UnknownAuthorityError](err)
	_, refused := errors.AsType[*tls.CertificateVerificationError](err)
	_, plain := errors.AsType[tls.RecordHeaderError](err)
	op, _ := errors.AsType[*net.OpError](err)
	silent, unavailable := errors.AsType[*client.Unavailable](err)
	switch {
	case unavailable && silent.Outcome == client.Unknown && silent.ID != "":
		return problemStep(cmd, &client.Problem{Code: "outcome_unknown", ID: silent.ID})
	case otherHost:
		return "Give --server a host that the node's certificate names. To see them: lockstep cert show FILE"
	case stranger:
		return "To trust the cluster's authority, add --cacert FILE"
	case refused:
		return "To see when the node's certificate ends, and who signed it: lockstep cert show FILE"
	case plain || errors.Is(err, http.ErrSchemeMismatch):
		return "The node doesn't use TLS: leave out --cacert, --cert and https://, and unset LOCKSTEP_CACERT, or correct the context"
	case op != nil && op.Op == "remote error": // a TLS alert
		return "To show a certificate of the cluster's authority, add --cert FILE --key FILE"
	case unavailable && slices.Equal(silent.Servers, []string{"http://" + defaultServer}):
		return "To start a cluster on this machine: lockstep dev"
	case unavailable:
		return "Start the node, or ask another: " + cmd.CommandPath() + " … --server ADDR"
	case errors.Is(err, context.DeadlineExceeded) && canAdd(cmd, "timeout"):
		return allowTime
	}
	return ""
}
